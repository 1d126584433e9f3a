package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// fields are those of a form or of a request to the API.
type fields map[string]string

// newSale describes a sale in the shop's activity.
func newSale(s *shop, sku, version string) fields {
	return fields{"activity": s.spec.ActivityID, "sku": sku, "version": version, "total": "300", "starts": "now", "ends": "+2h"}
}

func (f fields) with(name, value string) fields {
	f[name] = value
	return f
}

// page is the address of a new sale's preview.
func (f fields) page() string {
	query := url.Values{}
	for name, value := range f {
		query.Set(name, value)
	}
	return "/scopes/new?" + query.Encode()
}

// wantScope checks what gateways see of a version's first bucket. An empty state stands for no keys.
func (s *shop) wantScope(sku string, version int64, state lua.State) {
	s.t.Helper()
	scope := reservation.Scope{ActivityID: s.spec.ActivityID, SKUID: sku, Version: version}
	if got := s.daemon.Redis.Snapshots(s.t.Context(), []reservation.Scope{scope})[0]; got.Err != nil || got.State != state {
		s.t.Fatalf("%s is %q, want %q: %v", scope, got.State, state, got.Err)
	}
}

// hoursLeft is how long gateways go on selling the shop's sale.
func (s *shop) hoursLeft() int {
	s.t.Helper()
	ends, err := s.redis.HGet(s.t.Context(), reservation.DefaultKeyspace.Meta(s.spec.Scopes()[1]), "ends_at_ms").Int64()
	if err != nil {
		s.t.Fatal(err)
	}
	return int(time.Until(time.UnixMilli(ends)).Round(time.Hour).Hours())
}

// answers posts to the API, and checks the status and that the answer, as fmt prints it, has the parts.
func (v *visitor) answers(path string, body fields, want int, parts ...string) {
	v.s.t.Helper()
	status, answer := v.call(http.MethodPost, "/api/v1"+path, body)
	for _, part := range append(parts, "") {
		if status != want || !strings.Contains(fmt.Sprint(answer), part) {
			v.s.t.Fatalf("%s %v: %d %v, want %d and %q", path, body, status, answer, want, part)
		}
	}
}
