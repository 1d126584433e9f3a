package lua_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/seeded"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// The hot scripts are tuned for speed. testdata/released has their first, plain versions. Both must give the same
// reply and leave the same data: for every single fault in a key, a field or an argument, and for random mixtures.
func TestHotScriptsActAsReleased(t *testing.T) {
	t.Parallel()
	compareWithReleased(newWorld(t, newClient(t, false, stacktest.Shared(t).Redis().Addr())), 300)
}

// A change is a command that alters the scope. If command is nil, it replaces the value of an argument instead.
type change struct {
	command  []any
	argument int
	value    string
}

func do(command ...any) change { return change{command: command} }

// A hotScript is a valid call, with the situations in which it is tried. The first two are combined with every fault.
type hotScript struct {
	name       string
	keys       []string
	argv       []any
	situations [][]change
	replies    string // the codes that the cases must reach
}

func (w *world) hotScripts() []hotScript {
	s := w.scope
	stock, shard, userKey, hash, pending, expiry, soldout := w.keys[1], w.keys[2], w.keys[3], w.keys[4], w.keys[5], w.keys[6], w.keys[7]
	newBuyer := do("del", shard, userKey, hash)
	left := func(n int) change { return do("hset", stock, "initial", n+1, "available", n) }
	statuses := []string{"RELEASE_PENDING", "REJECTED", "RESERVED", "SEND_UNKNOWN", "ENQUEUED", "ORDER_CREATED", "RELEASED", "OTHER"}
	steps := [][]change{{}, {{argument: 1, value: "SEND_UNKNOWN"}}}
	var holding [][]change
	for _, from := range statuses {
		holding = append(holding, []change{do("hset", hash, "status", from)})
		for _, to := range statuses {
			steps = append(steps, []change{do("hset", hash, "status", from), {argument: 1, value: to}})
		}
	}
	return []hotScript{
		{
			"reserve", w.keys[:8],
			[]any{request, rid, s.ActivityID, s.SKUID, user, s.Version, 60_000, 1, s.Bucket, message, 0},
			[][]change{
				{newBuyer},
				{newBuyer, left(0)},
				{newBuyer, left(1), do("del", soldout)},
				{newBuyer, left(100_000_001)},
				{},
				{do("del", shard)},
				{do("del", shard, hash)},
				{do("del", userKey, hash), {argument: 0, value: "q2"}},
			},
			"0 10 11 12 13 14 15 16 17 18 19 20",
		},
		{"transition", []string{hash, pending, expiry}, []any{rid, "RELEASE_PENDING", 0, w.base + 9, message, "o1", "cause", "b,0,1,x"}, steps, "0 1 2 3 4"},
		{"compensate", []string{stock, userKey, hash, pending, expiry, soldout}, []any{rid, "reason", 0}, holding, "0 1 2 3 4 5"},
	}
}

// hashes are the content of a sale with one new reservation.
func (w *world) hashes() map[string]fields {
	return map[string]fields{
		reservation.DefaultKeyspace.Meta(w.scope): w.meta(), reservation.DefaultKeyspace.Stock(w.scope): stockOf(9, 1), reservation.DefaultKeyspace.Request(w.scope, request): {request: "0|r1|9|QUEUED|u1"},
		reservation.DefaultKeyspace.Reservation(w.scope, rid): with(w.hash(reservation.StatusReserved), "order_id", ""),
	}
}

func (w *world) faults(script hotScript) (faults []change) {
	odd := []string{
		"", "0", "1", "09", "-1", "1.0", "1e3", "0x9", " 9", "9\n", "9\x00", "a:b", "a|b", "é", "Az_-", "9007199254740991", "9007199254740992",
		strings.Repeat("9", 128), strings.Repeat("a", 129), itoa(w.base + 1_800_000), itoa(w.base), itoa(w.base - 1), "0" + itoa(w.until), "4000000000000",
	}
	for _, key := range script.keys {
		faults = append(faults, do("del", key), do("persist", key), do("pexpireat", key, w.until+1), do("set", key, "a b", "keepttl"))
		for _, create := range []string{"'SET', KEYS[1], 'r2'", "'HSET', KEYS[1], 'f', 'v'", "'ZADD', KEYS[1], 1, 'r2'", "'RPUSH', KEYS[1], 'x'"} {
			faults = append(faults, do("eval", "redis.call('DEL', KEYS[1]) redis.call("+create+")", 1, key))
		}
		for _, field := range slices.Sorted(maps.Keys(w.hashes()[key])) {
			faults = append(faults, do("hdel", key, field))
			for _, value := range odd {
				faults = append(faults, do("hset", key, field, value))
			}
		}
	}
	for _, result := range []string{"15||0|SOLD_OUT|u1", "15||0|SOLD_OUT|u2", "15|r1|0|X|u1", "0||1|X|u1", "16||1|X|u1", "0|r1|-2|X|u1", "00|r1|-1|X|u1"} {
		faults = append(faults, do("hset", reservation.DefaultKeyspace.Request(w.scope, request), request, result))
	}
	for i := range len(script.argv) + 1 { // the last one is an argument too many
		for _, value := range odd {
			if script.name == "reserve" && isWiderID(i, value) {
				continue
			}
			faults = append(faults, change{argument: i, value: value})
		}
	}
	return faults
}

// isWiderID reports whether only the released reserve.lua refuses the value at that index of ARGV.
// TestReserveTakesTheUserIDsThatGoTakes and TestReserveTakesTheSaleIDsThatGoTakes cover those.
func isWiderID(argument int, id string) bool {
	validate := map[int]func(string) error{2: reservation.ValidateSaleID, 3: reservation.ValidateSaleID, 4: reservation.ValidateUserID}[argument]

	return validate != nil && validate(id) == nil && reservation.ValidateID(id) != nil
}

func compareWithReleased(w *world, mixtures int) {
	random := seeded.Rand(w.T)
	defer w.client.Del(w.ctx(), w.keys...)
	for _, script := range w.hotScripts() {
		released, tuned := w.loadFrozen("testdata/released/"+script.name), w.loadFrozen(script.name)
		reached := map[string]bool{}
		for page := range slices.Chunk(script.cases(w.faults(script), random, mixtures), 100) {
			want, got := w.play(script, released, page), w.play(script, tuned, page)
			for i := range page {
				if got[i] != want[i] {
					w.Fatalf("%s after %+v (-released +now):\n%s", script.name, page[i], cmp.Diff(want[i], got[i]))
				}
				code, _, _ := strings.Cut(strings.TrimPrefix(got[i], "[]interface {}{"), ",")
				reached[code] = true
			}
		}
		for code := range strings.FieldsSeq(script.replies) {
			if !reached[code] {
				w.Errorf("no case made %s reply %s", script.name, code)
			}
		}
	}
}

func (s hotScript) cases(faults []change, random *rand.Rand, mixtures int) [][]change {
	cases := slices.Clone(s.situations)
	for _, fault := range faults {
		cases = append(cases, append(slices.Clone(s.situations[0]), fault), append(slices.Clone(s.situations[1]), fault))
	}
	for range mixtures {
		mixture := slices.Clone(s.situations[random.IntN(len(s.situations))])
		for range 1 + random.IntN(4) {
			mixture = append(mixture, faults[random.IntN(len(faults))])
		}
		cases = append(cases, mixture)
	}
	return cases
}

// loadFrozen loads a script with its clock stopped, so that two runs write the same times.
func (w *world) loadFrozen(name string) (sha string) {
	source, err := os.ReadFile(name + ".lua")
	w.must(err)
	clock := fmt.Sprintf("({'%d', '%d'})", w.base/1000, w.base%1000*1000+999)
	sha, err = w.client.ScriptLoad(w.ctx(), regexp.MustCompile(`(redis\.)?call\('TIME'\)`).ReplaceAllString(string(source), clock)).Result()
	w.must(err)
	return sha
}

// play runs each case on a fresh sale, and returns its reply and the data that it left.
func (w *world) play(script hotScript, sha string, cases [][]change) (outcomes []string) {
	ctx, keys, hashes, pipe := w.ctx(), w.keys[:8], w.hashes(), w.client.Pipeline()
	var replies, dumps []*redis.Cmd
	for _, changes := range cases {
		pipe.Del(ctx, keys...)
		for key, content := range hashes {
			pipe.HSet(ctx, key, content)
		}
		pipe.MSet(ctx, reservation.DefaultKeyspace.User(w.scope, user), rid, reservation.DefaultKeyspace.SoldOut(w.scope), "1")
		pipe.Do(ctx, "zadd", reservation.DefaultKeyspace.Index(w.scope, reservation.SendPending), w.base, rid)
		pipe.Do(ctx, "zadd", reservation.DefaultKeyspace.Index(w.scope, reservation.ReservationExpiry), w.base+60_000, rid, w.base, otherRID)
		for _, key := range keys {
			pipe.Do(ctx, "pexpireat", key, w.until)
		}
		argv := slices.Clone(script.argv)
		for _, c := range changes {
			switch {
			case c.command != nil:
				pipe.Do(ctx, c.command...)
			case c.argument < len(argv):
				argv[c.argument] = c.value
			default:
				argv = append(argv, c.value)
			}
		}
		replies, dumps = append(replies, pipe.EvalSha(ctx, sha, script.keys, argv...)), append(dumps, saletest.Dump(ctx, pipe, keys))
	}
	pipe.Exec(ctx) // a fault's command may fail on a key that another fault has spoilt
	for i, reply := range replies {
		w.must(dumps[i].Err())
		outcomes = append(outcomes, fmt.Sprintf("%#v %v\n%s", reply.Val(), reply.Err(), dumps[i].Val()))
	}
	return outcomes
}
