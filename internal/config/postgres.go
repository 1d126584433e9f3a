package config

import (
	"strings"

	"github.com/seckill/reconciler/internal/connstring"
)

// MigrateString returns migrate_url, or else url. It adds connect_timeout unless the
// string has one.
func (p Postgres) MigrateString() string {
	text := p.MigrateURL
	if strings.TrimSpace(text) == "" {
		text = p.URL
	}
	return connstring.WithConnectTimeout(text, p.ConnectTimeout)
}
