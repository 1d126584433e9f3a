package client

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/lua"
)

func TestReadBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newReadBudget(10, 2)
		want := func(reads int, covered bool) {
			t.Helper()
			if b.take(reads) != covered {
				t.Errorf("%d reads: want covered to be %t", reads, covered)
			}
		}
		want(10, true)
		want(1, false)
		b.refund(3)
		want(4, false)
		want(3, true)
		time.Sleep(time.Second)
		want(3, false)
		want(2, true)
		time.Sleep(time.Hour)
		want(11, false)
		want(10, true)
	})
}

func TestListedSaleIsComparedWithItsMeta(t *testing.T) {
	t.Parallel()
	var missing catalogMeta
	unread := catalogMeta{err: errors.New("timeout")}
	counted := func(buckets int64) catalogMeta { return catalogMeta{retentionUntilMS: 1, buckets: buckets} }
	imported := counted(0)
	for name, c := range map[string]struct {
		listed        int64
		first, beyond catalogMeta
		versionListed bool
		want          string
	}{
		"same count":                  {4, counted(4), missing, true, ""},
		"too few":                     {1, counted(4), counted(4), true, mismatchBuckets},
		"too many":                    {8, counted(4), missing, true, mismatchBuckets},
		"imported":                    {4, imported, missing, true, ""},
		"imported, too few":           {2, imported, imported, true, mismatchBuckets},
		"first bucket lost, too few":  {2, missing, counted(4), true, mismatchBuckets},
		"lost":                        {4, missing, missing, true, ""},
		"version not listed":          {0, missing, missing, false, mismatchVersion},
		"version listed for others":   {0, counted(4), counted(4), true, mismatchVersion},
		"skipped by a roll":           {0, missing, missing, true, ""},
		"unread keeps the last state": {4, unread, unread, true, "earlier"},
	} {
		last := comparison{buckets: c.listed, kind: "earlier"}
		if got := last.judge(c.first, c.beyond, c.versionListed); got.kind != c.want {
			t.Errorf("%s: mismatch %q, want %q", name, got.kind, c.want)
		}
	}
}

func FuzzPreviousVersions(f *testing.F) {
	for _, list := range []string{"", "7:4,5:1", "7", "7:0", "9:1", "5:1,7:4", "7:99999", "-1:1", ",,"} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		meta := catalogMeta{version: 8, buckets: 2, retentionUntilMS: 1, previousVersions: list}
		sales, _ := meta.sales(Activity{ID: "a", Key: []byte("k")}, "s")
		for i, s := range sales {
			if s.Buckets < 1 || s.Buckets > maxBuckets || s.Version < 0 || i > 0 && s.Version >= sales[i-1].Version {
				t.Errorf("%q gives version %d with %d buckets", list, s.Version, s.Buckets)
			}
		}
	})
}

func TestRedisCatalogRefusesBadActivities(t *testing.T) {
	t.Parallel()
	key := []byte("k")
	for name, activities := range map[string][]Activity{
		"none":          nil,
		"bad id":        {{ID: "a b", Key: key}},
		"no key":        {{ID: "a"}},
		"empty new key": {{ID: "a", Key: key, NewKeys: map[int64][]byte{2: nil}}},
		"bad SKU":       {{ID: "a", Key: key, SKUs: []string{".."}}},
		"twice":         {{ID: "a", Key: key}, {ID: "a", Key: key}},
	} {
		if _, err := NewRedisCatalog(nil, activities...); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// The catalog has no Redis client, so a read would panic.
func TestRedisCatalogRefusesWhatCannotBeOnSaleWithoutARead(t *testing.T) {
	t.Parallel()
	c, err := NewRedisCatalog(nil, Activity{ID: "named", Key: []byte("k"), SKUs: []string{"s"}}, Activity{ID: "open", Key: []byte("k")})
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []skuKey{{"other", "s"}, {"named", "other"}, {"open", "a}:b"}, {"open", ""}} {
		if _, err := c.Sale(key.activityID, key.skuID); !errors.Is(err, ErrNotOnSale) {
			t.Errorf("%+v: %v", key, err)
		}
	}
}

func TestUndecidedVersionIsTemporary(t *testing.T) {
	t.Parallel()
	c, err := NewCatalog(Sale{ActivityID: "a", SKUID: "s", Version: 1, Secret: []byte("1")}, Sale{ActivityID: "a", SKUID: "s", Version: 2, Secret: []byte("2")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Sale("a", "s"); err == nil || errors.Is(err, ErrNotOnSale) {
		t.Errorf("a listed SKU: %v", err)
	}
	if _, err := c.Sale("a", "other"); !errors.Is(err, ErrNotOnSale) {
		t.Errorf("an unlisted SKU: %v", err)
	}
}

// The activity is at version 5, and the newest meta of the SKU is that of version 3.
func TestOlderVersionAnswersOnlyIfARollSkippedItsSKU(t *testing.T) {
	t.Parallel()
	r := skuReader{activity: Activity{ID: "a", Key: []byte("k")}, skuID: "s", retentions: &retentions{}}
	for name, c := range map[string]struct {
		state      lua.State
		endsAtMS   int64
		next       int64
		wantAnswer bool
		replacedBy int64
	}{
		"closed":                          {lua.StateClosed, 0, 0, true, 0},
		"ended":                           {lua.StateActive, 1, 0, true, 0},
		"its next version is not current": {lua.StateClosed, 0, 6, true, 0},
		"still open":                      {lua.StateActive, 0, 0, true, 5},
		"open, and its successor is lost": {lua.StateActive, 0, 5, false, 0},
		"the current version is lost":     {lua.StateClosed, 0, 5, false, 0},
		"a version in between is lost":    {lua.StateClosed, 0, 4, false, 0},
	} {
		meta := catalogMeta{version: 3, retentionUntilMS: 1, buckets: 1, state: c.state, endsAtMS: c.endsAtMS, nextVersion: c.next}
		state := r.stateFrom(meta, 5, skuState{})
		if (state.err == nil) != c.wantAnswer || c.wantAnswer && state.onSale().replacedBy != c.replacedBy {
			t.Errorf("%s: %+v", name, state)
		}
	}
}

func TestRedisCatalogForgetsSKUsThatNobodyAsksFor(t *testing.T) {
	t.Parallel()
	c, err := NewRedisCatalogOfAll(nil, []byte("k"), Activity{ID: "named", SKUs: []string{"s"}})
	if err != nil {
		t.Fatal(err)
	}
	past := skuEntry{state: skuState{proven: true}, readAt: time.Now().Add(-2 * keepRetention)}
	*c.skus[skuKey{"named", "s"}] = past
	for i := range 1000 {
		c.add(skuKey{strconv.Itoa(i), "s"}, new(past))
	}
	if len(c.skus) > 2 || c.skus[skuKey{"named", "s"}] == nil {
		t.Errorf("%d SKUs are remembered, want only the named one and the last", len(c.skus))
	}
}
