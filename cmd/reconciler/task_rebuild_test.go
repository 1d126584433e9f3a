package main

const rebuildCommand = "task approve --kind config_missing $ACTIVITY --reason flushed"

// loseActivity deletes the keys of all the activity's sales.
func (s *troubledShop) loseActivity() {
	s.redis.Del(s.t.Context(), s.redis.Keys(s.t.Context(), "*:"+s.sale.ActivityID+":*").Val()...)
}
