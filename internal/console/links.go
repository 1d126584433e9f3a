package console

import (
	"fmt"
	"net/url"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// link is an id and, if it has one, its page.
type link struct{ Text, Path string }

// named links a task's sample: usually a reservation, sometimes a request or a scope.
func named(kind, subject string) link {
	path := pathOfTag(subject)
	switch {
	case path != "":
	case kind == reconcile.CheckRequestResultMismatch && reservation.ValidateBuyerID(subject) == nil:
		path = "/reservations?request=" + url.QueryEscape(subject)
	case reservation.ValidateID(subject) == nil:
		path = "/reservations?id=" + url.QueryEscape(subject)
	}
	return link{subject, path}
}

// scopeOf returns nil for anything but a scope's tag.
func scopeOf(tag string) *reservation.Scope {
	if scope, err := reservation.ParseTag(tag); err == nil {
		return &scope
	}
	return nil
}

func pathOfTag(tag string) string {
	if scope := scopeOf(tag); scope != nil {
		return versionPath(scope.VersionID())
	}
	return ""
}

func versionPath(id reservation.VersionID) string {
	return fmt.Sprintf("/scopes/%s/%s/%d", url.PathEscape(id.ActivityID), url.PathEscape(id.SKUID), id.Version)
}
