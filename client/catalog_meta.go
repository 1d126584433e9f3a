package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/advice"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// catalogMeta is what a catalog reads from a bucket's meta. Missing and malformed numbers are 0.
type catalogMeta struct {
	version int64
	err     error

	retentionUntilMS int64
	buckets          int64
	previousVersions string
	nextVersion      int64
	state            lua.State
	endsAtMS         int64 // missing during a rebuild
}

func (m catalogMeta) exists() bool { return m.retentionUntilMS > 0 }

// succeededBy reports whether the SKU has a later version, up to the given one.
func (m catalogMeta) succeededBy(version int64) bool {
	return m.version < m.nextVersion && m.nextVersion <= version
}

// over reports whether the version is closed or has ended.
func (m catalogMeta) over() bool {
	return m.state == lua.StateClosed || m.endsAtMS > 0 && m.endsAtMS <= time.Now().UnixMilli()
}

// readCatalogMetas reads the scopes in one round trip.
func readCatalogMetas(ctx context.Context, lanes *readLanes, keys reservation.Keyspace, scopes []reservation.Scope) []catalogMeta {
	if len(scopes) == 0 {
		return nil
	}

	pipe := lanes.redis.Pipeline()
	reads := make([]*redis.SliceCmd, len(scopes))
	for i, scope := range scopes {
		reads[i] = pipe.HMGet(ctx, keys.Meta(scope), "retention_until_ms", "buckets", "previous_versions", "next_version", "state", "ends_at_ms")
	}
	_ = lanes.run(ctx, pipe.Cmds(), scopes[0]) // each read has its own error

	metas := make([]catalogMeta, len(scopes))
	for i, read := range reads {
		values, err := read.Result()
		if err != nil {
			metas[i].err = readsFailed(ctx, lanes.redis, fmt.Errorf("read the meta of %s: %w", scopes[i], err))
			continue
		}
		text := func(field int) string {
			value, _ := values[field].(string)
			return value
		}
		number := func(field int) int64 {
			n, _ := reservation.ParseNumber(text(field))
			return n
		}
		metas[i] = catalogMeta{
			version: scopes[i].Version, retentionUntilMS: number(0), buckets: number(1), previousVersions: text(2),
			nextVersion: number(3), state: lua.State(text(4)), endsAtMS: number(5),
		}
	}
	return metas
}

// errUnusable marks a sale that Redis has, but that a [RedisCatalog] cannot sell.
var errUnusable = errors.New("it cannot be sold")

const noBucketCount = "its meta has no bucket count, as in an imported sale or one created before release 0.7.0: "

var errNoBucketCount = &advice.Error{
	ForLibrary: noBucketCount + "it must be listed in a catalog from NewCatalog",
	ForService: noBucketCount + "`reconciler sale roll` opens a version that has one",
}

// sales returns the meta's version, and then the previous ones.
func (m catalogMeta) sales(a Activity, skuID string) ([]Sale, error) {
	if m.buckets == 0 {
		return nil, errNoBucketCount
	}
	sales := []Sale{a.sale(skuID, m.version, m.buckets)}
	for item := range strings.FieldsFuncSeq(m.previousVersions, func(r rune) bool { return r == ',' }) {
		versionText, bucketsText, _ := strings.Cut(item, ":")
		version, versionErr := reservation.ParseNumber(versionText)
		buckets, bucketsErr := reservation.ParseNumber(bucketsText)
		if versionErr != nil || bucketsErr != nil || buckets == 0 || version >= sales[len(sales)-1].Version {
			return nil, fmt.Errorf("previous_versions in its meta is malformed at %.40q", item)
		}
		sales = append(sales, a.sale(skuID, version, buckets))
	}
	for _, s := range sales {
		if err := s.validate(); err != nil {
			return nil, err
		}
	}
	return sales, nil
}
