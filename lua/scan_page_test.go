package lua_test

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
)

var runID = regexp.MustCompile(`^[0-9a-f]{40}$`)

func TestScanPage(t *testing.T) {
	onEach(t, func(w *world) {
		w.sale(9, 1)
		ask := func(a lua.ScanPageArgs) func(*lua.Batch) *lua.Result[lua.ScanPageReply] {
			return func(b *lua.Batch) *lua.Result[lua.ScanPageReply] { return b.ScanPage(w.scope, a) }
		}
		const n = 700 // enough for Redis to use a hash table, which is scanned in pages
		pipe := w.client.Pipeline()
		for i := range n {
			pipe.HSet(w.ctx(), shardKey(w), fmt.Sprint("q", i), fmt.Sprint("v", i))
			pipe.ZAdd(w.ctx(), expiryKey(w), redis.Z{Score: float64(i), Member: fmt.Sprint("q", i)})
		}
		_, err := pipe.Exec(w.ctx())
		w.must(err)
		for kind, key := range map[lua.ScanKind]string{lua.ScanHash: shardKey(w), lua.ScanSortedSet: expiryKey(w)} {
			var met []string
			servers := map[string]bool{}
			a := lua.ScanPageArgs{Key: key, Kind: kind, Count: 100}
			pages := 0
			for pages == 0 || a.Cursor != 0 {
				page := reply(w, ask(a))
				for i := 0; i < len(page.Items); i += 2 {
					if want := page.Items[i][1:]; page.Items[i+1] != want && page.Items[i+1] != "v"+want {
						w.Errorf("%s: %q with %q", kind, page.Items[i], page.Items[i+1])
					}
					met = append(met, page.Items[i])
				}
				servers[page.Server] = true
				a.Cursor = page.Cursor
				pages++
			}
			slices.Sort(met)
			if got := len(slices.Compact(met)); got != n || pages < 3 {
				w.Errorf("%s: %d of %d in %d pages", kind, got, n, pages)
			}
			for server := range servers {
				if !runID.MatchString(server) || len(servers) != 1 {
					w.Errorf("%s: pages of %v", kind, servers)
				}
			}
		}
		if page := reply(w, ask(lua.ScanPageArgs{Key: pendingKey(w), Kind: lua.ScanSortedSet, Count: 5})); page.Cursor != 0 || len(page.Items) > 0 || page.Server == "" {
			w.Errorf("a key that is not there: %+v", page)
		}
		for kind, key := range map[lua.ScanKind]string{lua.ScanHash: expiryKey(w), lua.ScanSortedSet: shardKey(w)} {
			w.refuses(subject{script: "scan_page", run: func(w *world) (any, error) {
				return one(w, ask(lua.ScanPageArgs{Key: key, Kind: kind, Count: 5}))
			}}, key, "a key of another type")
		}
		if got, err := one(w, ask(lua.ScanPageArgs{Key: shardKey(w), Kind: "KEYS", Count: 5})); err == nil {
			w.Errorf("another command: %+v", got)
		}
	})
}
