package config

import (
	"strings"

	"github.com/seckill/reconciler/internal/connstring"
)

// MigrateString is migrate_url, or url where there is none. It is bounded by
// connect_timeout unless it says a time itself.
func (p Postgres) MigrateString() string {
	text := p.MigrateURL
	if strings.TrimSpace(text) == "" {
		text = p.URL
	}
	return connstring.WithConnectTimeout(text, p.ConnectTimeout)
}
