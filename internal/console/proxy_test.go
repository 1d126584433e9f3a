package console_test

// named is an operator as the proxy passes them on.
func (s *shop) named(name, role string) *visitor {
	v := s.stranger()
	v.header.Set("X-Forwarded-User", name)
	v.header.Set("X-Forwarded-Groups", role)
	return v
}
