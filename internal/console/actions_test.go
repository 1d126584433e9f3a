package console_test

import (
	"net/http"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
)

const outOfDate = "the preview was out of date"

// colleague makes a change under another name than the browser's.
func (s *shop) colleague(path string, change fields) {
	s.t.Helper()

	if path != "/scopes" { // a creation takes no reason
		change["reason"] = "a colleague's"
	}
	s.program(changeToken).answers(path, change, http.StatusOK)
}

// ownCommands counts the requests of the browser that have left audit entries.
func (s *shop) ownCommands() int {
	return s.count(`(SELECT DISTINCT command_id FROM seckill.audit_log WHERE actor = 'alice') AS commands`)
}

// tomorrow moves the shop to a new activity that starts in a day.
func (s *shop) tomorrow(list string) {
	s.t.Helper()
	s.spec.ActivityID += "x"
	s.spec.Version = 1
	s.colleague("/scopes", upcoming(list).with("activity", s.spec.ActivityID))
}

func upcoming(list string) fields { return fields{"sku": list, "starts": "+24h", "ends": "+26h"} }

func (s *shop) endOf(sku string) time.Time {
	return saletest.Value[time.Time](s.t, s.db, `SELECT max(ends_at) FROM seckill.scope WHERE activity_id = $1 AND sku_id = $2`, s.spec.ActivityID, sku)
}
