package devstack

import "path/filepath"

// PostgresPrograms is the directory with psql, pg_dump and the other programs of
// the PostgreSQL that the stack runs.
func (s *Stack) PostgresPrograms() string {
	return filepath.Dir(s.Postgres().snapshot().Launch.Path)
}
