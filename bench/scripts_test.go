package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const (
	warmUpCalls  = 100
	countedCalls = 900
	allCalls     = warmUpCalls + countedCalls
)

// A scriptRow is a script in one situation.
type scriptRow struct {
	work, script, floor string
	units, reserved     int
	path                []reservation.Status // of the reserved ones
	code                int64                // that every call must reply
	atMost              float64
	limit               string
}

var scriptRows = []scriptRow{
	{
		work: "reserve.lua, sold out", script: "reserve", floor: "soldout", code: 15, atMost: 1.71,
		units: allCalls, reserved: allCalls, path: []reservation.Status{reservation.StatusEnqueued},
		limit: "It validates as much as an accepted call: eleven arguments, " +
			"eight keys and seven stored numbers. With far fewer writes, that required validation dominates.",
	},
	{work: "reserve.lua, accepted", script: "reserve", floor: "reserve", units: 10 * allCalls, atMost: 1.46},
	{work: "transition.lua", script: "transition", floor: "transition", units: 10 * allCalls, reserved: allCalls, atMost: 1.53},
	{
		work: "compensate.lua", script: "compensate", floor: "compensate", atMost: 1.41,
		units: 10 * allCalls, reserved: allCalls, path: []reservation.Status{reservation.StatusReleasePending},
	},
}

func TestScripts(t *testing.T) {
	defer failOnPanic(t)

	s := newShop(t)
	counts := s.useCountedRedis()
	for _, row := range scriptRows {
		record(t, result{
			work: row.work, unit: "instructions", value: s.instructions(counts, row, "../lua/"+row.script+".lua"),
			does: "One call in the server, counted by callgrind.", limit: row.limit,
			beside: []reference{{
				name: "minimal script", value: s.instructions(counts, row, "testdata/floor_"+row.floor+".lua"), aim: bound{atMost: 1.3}, want: bound{atMost: row.atMost},
				does: "The reads and writes of the contract, without validation.",
			}},
		})
	}
}

// useCountedRedis starts the shop's Redis again under callgrind. Each ECHO writes a file into the returned
// directory, with the instructions since the previous one. The server's timer is not counted.
func (s *shop) useCountedRedis() (dir string) {
	dir = s.t.TempDir()
	socket := filepath.Join(dir, "socket")
	cmd := exec.CommandContext(s.ctx, "valgrind", "--tool=callgrind", "--callgrind-out-file="+dir+"/count",
		"--dump-before=echoCommand", "--toggle-collect=serverCron", "--collect-atstart=yes",
		s.redis.InfoMap(s.ctx, "server").Item("Server", "executable"), "--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir, "--hz", "1")
	if err := cmd.Start(); err != nil {
		s.t.Fatalf("install valgrind to count instructions: %v", err)
	}
	s.t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	s.await("Redis under callgrind", func() bool { _, err := os.Stat(socket); return err == nil })
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: socket, MaxRetries: -1, ContextTimeoutEnabled: true, ReadTimeout: stacktest.Patience})
	s.t.Cleanup(func() { client.Close() })
	s.redis, s.scripts = client, saletest.Scripts(s.t, client)
	return dir
}

func (s *shop) instructions(counts string, row scriptRow, file string) float64 {
	scope := reservation.Scope{ActivityID: "10001", SKUID: "88001", Version: 1}
	check(s.redis.FlushAll(s.ctx).Err())
	saletest.Provision(s.t, s.scripts, scope, int64(row.units))
	ids, users := s.reserve(scope, row.reserved, time.Hour/4, row.path...)
	check(s.redis.ScriptFlush(s.ctx).Err()) // other scripts would add to the collector's work
	sha := must(s.redis.ScriptLoad(s.ctx, string(must(os.ReadFile(file)))).Result())
	pending := reservation.DefaultKeyspace.Index(scope, reservation.SendPending)
	expiry := reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry)
	pipe := s.redis.Pipeline()
	for i := range allCalls {
		if i == warmUpCalls {
			pipe.Echo(s.ctx, "begin")
		}
		switch row.script {
		case "reserve":
			r := s.request(scope, time.Hour/4)
			pipe.EvalSha(s.ctx, sha, []string{
				reservation.DefaultKeyspace.Meta(scope), reservation.DefaultKeyspace.Stock(scope), reservation.DefaultKeyspace.Request(scope, r.RequestID), reservation.DefaultKeyspace.User(scope, r.UserID),
				reservation.DefaultKeyspace.Reservation(scope, r.ReservationID), pending, expiry, reservation.DefaultKeyspace.SoldOut(scope),
			}, r.RequestID, r.ReservationID, scope.ActivityID, scope.SKUID, r.UserID, scope.Version, r.TTLMS, 1, scope.Bucket, r.MessageID, 0)
		case "transition":
			pipe.EvalSha(s.ctx, sha, []string{reservation.DefaultKeyspace.Reservation(scope, ids[i]), pending, expiry}, ids[i], "ENQUEUED", 0, 0, reservation.MessageID(ids[i]), "", "")
		case "compensate":
			pipe.EvalSha(s.ctx, sha, []string{
				reservation.DefaultKeyspace.Stock(scope), reservation.DefaultKeyspace.User(scope, users[i]), reservation.DefaultKeyspace.Reservation(scope, ids[i]), pending, expiry, reservation.DefaultKeyspace.SoldOut(scope),
			}, ids[i], "message_lost", 0)
		}
	}
	for _, cmd := range must(pipe.Exec(s.ctx)) {
		if call, ok := cmd.(*redis.Cmd); ok && must(call.Slice())[0] != row.code {
			s.t.Fatalf("%s replied %v", file, call.Val())
		}
	}
	check(s.redis.Echo(s.ctx, "end").Err())
	newest := fmt.Sprint(counts, "/count.", len(must(filepath.Glob(counts+"/count.*"))))
	return numberAfter(`totals: `, string(must(os.ReadFile(newest)))) / countedCalls
}

func numberAfter(pattern, text string) float64 {
	return must(strconv.ParseFloat(regexp.MustCompile(pattern + `([\d.]+)`).FindStringSubmatch(text)[1], 64))
}

// Redis serves nobody while a script runs, so the largest groups must be short.
func TestGroupTime(t *testing.T) {
	defer failOnPanic(t)

	s := newShop(t)
	for _, row := range []struct {
		work string
		size int
		path []reservation.Status
	}{
		{"finish.lua, releases", redisstore.ReleasesAtOnce, []reservation.Status{reservation.StatusReleasePending, reservation.StatusReleased}},
		{"finish.lua, orders", redisstore.OrdersAtOnce, []reservation.Status{reservation.StatusOrderCreated}},
	} {
		record(t, result{
			work: row.work, unit: "µs", value: s.groupTime(row.size, row.path), aim: bound{atMost: 300},
			does: fmt.Sprintf("Median time in the server for a full batch of %d, the most that the daemon sends.", row.size),
		})
	}
}

func (s *shop) groupTime(size int, path []reservation.Status) (microseconds float64) {
	n, end := 500*size, path[len(path)-1]
	scope := s.sale(1, n)
	ids, users := s.reserve(scope, n, time.Hour/4, reservation.StatusEnqueued)
	members := make([]lua.FinishMember, n)
	for i, id := range ids {
		members[i] = lua.FinishMember{ReservationID: id, OrderID: "o-" + id}
		if end == reservation.StatusReleased {
			members[i] = lua.FinishMember{ReservationID: id, UserID: users[i], Reason: "message_lost"}
		}
	}
	batch := s.scripts.Batch()
	for group := range slices.Chunk(members, size) {
		batch.Finish(scope, lua.FinishArgs{Path: path, Members: group})
	}
	check(s.redis.ConfigResetStat(s.ctx).Err())
	check(batch.Run(s.ctx))
	s.wantStatus(scope, ids, end)
	return numberAfter(`evalsha:p50=`, s.redis.Info(s.ctx, "latencystats").Val())
}
