//go:build slow

package examples

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

// tryLoops runs the guide's three programs against a gateway whose replies go wrong.
func (r *reader) tryLoops() {
	r.enter(`psql -q "$SHOP_URL" -c 'UPDATE stock SET total = total + 3'
		reconciler scope supply --activity 10001 --sku 88001 --version 1 --add 3 --reason loops`)

	programs := []struct{ runner, file, user string }{
		{"bash", "buy.sh", "601"},
		{"java -cp /usr/share/java/gson.jar", "Buy.java", "602"},
		{"python3", "buy.py", "603"},
	}

	// The programs mostly sleep, so they run side by side.
	runAll := func(variables func(i int) string) (printed []string) {
		var jobs strings.Builder
		for i, p := range programs {
			fmt.Fprintf(&jobs, "%s %s %s %s >printed-%d & ", variables(i), p.runner, p.file, p.user, i)
		}

		r.enter("(" + jobs.String() + "wait)")

		for i := range programs {
			printed = append(printed, strings.TrimSpace(r.enter(fmt.Sprintf("cat printed-%d", i))))
		}

		return printed
	}

	calls := make([]*atomic.Int64, len(programs))
	bought := runAll(func(i int) (address string) {
		address, calls[i] = unreliableProxy(r.t, r.gateway)
		return "GATEWAY_URL=" + address
	})
	again := runAll(func(int) string { return "" })
	refused := runAll(func(int) string { return "GATEWAY_TOKEN=outdated" })

	crowded := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { refuseUnstored(w) }))
	defer crowded.Close()

	inCrowd := runAll(func(int) string { return "GATEWAY_URL=" + crowded.URL })

	for i, p := range programs {
		order, created := strings.CutPrefix(bought[i], "ORDER_CREATED ")
		if !created || r.count("orders WHERE user_id = $1 AND id = $2", p.user, order) != 1 || calls[i].Load() <= int64(len(mishaps)) {
			r.t.Errorf("%s prints %q after %d calls", p.file, bought[i], calls[i].Load())
		}
		if again[i] != bought[i] {
			r.t.Errorf("%s prints %q for a second click", p.file, again[i])
		}
		if !strings.HasPrefix(refused[i], "UNAUTHORIZED ") {
			r.t.Errorf("%s prints %q with a wrong token", p.file, refused[i])
		}
		if inCrowd[i] != "SOLD_OUT" {
			r.t.Errorf("%s prints %q in a crowd", p.file, inCrowd[i])
		}
	}

	// In four seconds, pauses of at least 0.25, 0.5, 1, 2 and 4 seconds leave room for five calls.
	r.enter("sed -i s/120/4/ buy.sh Buy.java buy.py")
	undecided := runAll(func(i int) (address string) {
		address, calls[i] = endlessOutage(r.t)
		return "GATEWAY_URL=" + address
	})

	for i, p := range programs {
		if undecided[i] != "UNDECIDED" || calls[i].Load() > 5 {
			r.t.Errorf("in an outage, %s prints %q after %d calls", p.file, undecided[i], calls[i].Load())
		}
	}
}

func refuseUnstored(w http.ResponseWriter) {
	io.WriteString(w, `{"code":"SOLD_OUT","next":"stop","retry_after_ms":0,"final":false}`)
}

// mishaps replace the replies to an app's first calls.
var mishaps = []struct {
	reachesService bool
	reply          func(http.ResponseWriter)
}{
	{false, func(w http.ResponseWriter) {
		io.WriteString(w, `{"code":"SYSTEM_BUSY","next":"repeat","retry_after_ms":10,"final":false}`)
	}},
	{false, func(w http.ResponseWriter) { http.Error(w, "<h1>Bad Gateway</h1>", http.StatusBadGateway) }},
	{false, func(w http.ResponseWriter) { http.Error(w, `{"message":"slow down"}`, http.StatusTooManyRequests) }},
	{false, refuseUnstored},
	{true, func(http.ResponseWriter) { panic(http.ErrAbortHandler) }}, // with a new request id, the buyer would be refused
	{true, func(w http.ResponseWriter) {
		io.WriteString(w, `{"code":"QUEUED","next":"poll","retry_after_ms":10,"final":false}`)
	}},
}

// unreliableProxy plays the mishaps, and then forwards the calls, which must be polls.
func unreliableProxy(t *testing.T, service string) (proxyURL string, calls *atomic.Int64) {
	t.Helper()

	calls = new(atomic.Int64)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: service})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call := int(calls.Load())
		if polls := call >= len(mishaps); polls != (r.URL.Path == "/v1/lookup") {
			t.Errorf("call %d goes to %s", call, r.URL.Path)
		}

		if call >= len(mishaps) {
			calls.Add(1)
			forward.ServeHTTP(w, r)
			return
		}

		if mishaps[call].reachesService {
			reply := httptest.NewRecorder()
			forward.ServeHTTP(reply, r)

			if !strings.Contains(reply.Body.String(), "reservation_id") { // the service is not selling yet
				http.Error(w, "try again", http.StatusBadGateway)
				return
			}
		}

		calls.Add(1)
		mishaps[call].reply(w)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, calls
}

// endlessOutage answers with SYSTEM_BUSY and with a proxy's error page in turn.
func endlessOutage(t *testing.T) (serverURL string, calls *atomic.Int64) {
	t.Helper()

	calls = new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/reserve" {
			t.Errorf("a purchase without an answer is followed by a call of %s", r.URL.Path)
		}

		call := calls.Add(1)
		mishaps[call%2].reply(w)
	}))
	t.Cleanup(server.Close)

	return server.URL, calls
}
