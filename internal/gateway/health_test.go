package gateway

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

func TestHealthWhileAllStoresAreDown(t *testing.T) {
	t.Parallel()

	c := withoutStores(t)
	c.Gateway.PostgresURL = strings.Replace(c.Gateway.PostgresURL, "//", "//gateway:"+testKey+"@", 1)
	s := start(t, c)

	s.post(pathReserve, anyPurchase)
	s.post(pathReserve, anyPurchase)
	s.post(pathLookup, anyPurchase)
	s.post(pathLookup, "{}")
	s.post(pathAvailability, `{"activity_id":1,"sku_ids":[2]}`)
	s.post(pathAvailability, "{}")

	stacktest.Await(t, "three failures", func() bool { return strings.Count(s.logged.String(), "does not work for") >= 3 })

	h := s.health()
	if got := fmt.Sprint(h.purchases, h.lookups, h.pages, h.refusedCalls, h.refusedPages); got != "map[SYSTEM_BUSY:2] map[SYSTEM_BUSY:1] 1 map[INVALID_REQUEST:2] map[INVALID_REQUEST:1]" {
		t.Errorf("the counts are %s", got)
	}
	for _, store := range []storeHealth{h.redis, h.postgres, h.broker} {
		if store.state != storeFails || !strings.Contains(store.cause, c.Redis.Addrs[0]) {
			t.Errorf("%+v", store)
		}
	}
}

func TestEachChangeOfAStoreIsLoggedOnce(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		var logged output
		b := &backend{metrics: newMetrics("test"), log: newThrottledLog(slog.New(slog.NewTextHandler(&logged, nil)))}
		status := b.newStoreStatus("redis", "Redis", "act")
		down := errors.New("down")
		echo := errors.New("ERR unknown command 'auth', with args beginning with: 'secret'")

		var lines, up []int
		for _, err := range []error{nil, nil, down, down, echo, nil, echo} {
			status.record(err)
			lines = append(lines, strings.Count(logged.String(), "\n"))
			up = append(up, count(t, b.metrics, "dependency_up", "redis"))
			time.Sleep(logPause)
		}

		if got := fmt.Sprint(lines, up); got != "[1 1 2 2 3 4 5] [1 1 0 0 0 1 0]" || strings.Contains(logged.String(), "secret") {
			t.Errorf("the lines and the gauge are %s. The log:\n%s", got, &logged)
		}
	})
}

func TestTheCertificatesExpiryIsAnnounced(t *testing.T) {
	t.Parallel()

	c := withoutStores(t)
	c.Gateway.TLSCertFile, c.Gateway.TLSKeyFile = stacktest.Certificate(t)
	s := start(t, c)

	expiry := s.health().certificateExpiry
	exported := count(t, s.metrics, "certificate_expiry_timestamp_seconds", "")
	if time.Until(expiry).Round(time.Hour) != 24*time.Hour || exported != int(expiry.Unix()) || !strings.Contains(s.logged.String(), "renew") {
		t.Errorf("it expires at %s, exported as %d. The log:\n%s", expiry, exported, s.logged)
	}
}

func TestSuspiciousKeysAreWarnedAbout(t *testing.T) {
	t.Parallel()

	for _, tc := range []struct{ key, newKeys, want string }{
		{key: "s3cret with $pace:1:", newKeys: "1:2:s3cret:3:4\r\n 1:3:s3cret too\n"},
		{key: "s3cret\n", want: "whitespace"},
		{key: "\u3000s3cret", want: "whitespace"},
		{key: "s3cret\x00", want: "NUL"},
		{key: "\ufeffs3cret", want: "byte order mark"},
		{key: "${s3cret}", want: "expanded"},
		{newKeys: "1:2: s3cret", want: "whitespace"},
		{newKeys: "1:2:ok\n1:3:${s3cret}", want: "expanded"},
		{newKeys: "1:2:s3cret spring-sale:3:s3cret\n", want: "folded"},
		{newKeys: "1:2:s3cret 11.11:3:s3cret", want: "folded"},
		{newKeys: "1:2:s3cret,1:3:s3cret", want: "folded"},
		{newKeys: `1:2:s3cret\n1:3:s3cret`, want: "folded"},
	} {
		var logged output
		warnAboutKeys(config.Gateway{Key: tc.key, NewKeys: tc.newKeys}, newThrottledLog(slog.New(slog.NewTextHandler(&logged, nil))))

		if got := logged.String(); (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%q: logged %q", tc, got)
		}
	}
}

func TestAKeyIsNotTrimmed(t *testing.T) {
	t.Parallel()

	c := withoutStores(t)
	bare := start(t, c)
	c.Gateway.Key += "\n"
	padded := start(t, c)

	const info = metricPrefix + "config_info"
	if bare.exported()[info].String() == padded.exported()[info].String() || !strings.Contains(padded.logged.String(), "whitespace") {
		t.Errorf("want another fingerprint and a warning:\n%s", padded.logged)
	}
}
