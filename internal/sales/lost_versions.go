package sales

import (
	"context"
	"errors"
	"slices"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/rules/salechange"
	"github.com/seckill/reconciler/reservation"
)

// A creation, a replacement and a roll write into meta all that a registration needs, and add the version to Redis's
// lists. So a version that PostgreSQL loses comes back with its quota, which an import would drop.

// VersionLists returns Redis's lists of the versions that this database has created.
func (m *Manager) VersionLists(ctx context.Context) (redisstore.VersionLists, error) {
	this, err := m.postgres.ReadAuthorityRecords(ctx, m.redis, nil)
	if err != nil {
		return redisstore.VersionLists{}, err
	}

	nodes, err := m.postgres.RedisNodes(ctx)

	return m.redis.VersionLists(this.Name, nodes), err
}

// listVersions adds the buckets' versions to those lists, except the imported ones.
func (m *Manager) listVersions(ctx context.Context, buckets []pgstore.RegisteredScope) error {
	var versions []reservation.Version
	for _, b := range buckets {
		if !b.Imported {
			versions = append(versions, b.Version())
		}
	}

	lists, err := m.VersionLists(ctx)
	if err != nil {
		return err
	}

	return lists.Add(ctx, slices.CompactFunc(versions, func(a, b reservation.Version) bool { return a.VersionID == b.VersionID }))
}

// listedVersions reads those lists. With an error it still returns the versions of the nodes that have answered.
func (m *Manager) listedVersions(ctx context.Context) ([]reservation.VersionID, error) {
	lists, err := m.VersionLists(ctx)
	if err != nil {
		return nil, err
	}

	return lists.All(ctx)
}

// RegisterLostVersions registers the versions again that a failover or restore has taken from the registry, and returns
// them. Their buckets are PREPARED until their states are recorded like any other lost change. A version whose keys are
// damaged, or lack this server's mark, is left to `sale import`.
func (m *Manager) RegisterLostVersions(ctx context.Context, actor string) (registered []reservation.VersionID, _ error) {
	listed, err := m.listedVersions(ctx)
	if err != nil || len(listed) == 0 {
		return nil, err
	}

	if err := m.authority.Verify(ctx); err != nil {
		return nil, err
	}

	known, err := m.registered(ctx, listed...)
	if err != nil {
		return nil, err
	}

	isKnown := setOf(versionIDs(pgstore.ScopesOf(known)))
	lost, err := m.readLostVersions(ctx, slices.DeleteFunc(slices.Clone(listed), func(id reservation.VersionID) bool { return isKnown[id] }))
	if err != nil {
		return nil, err
	}

	if registered, err = m.registerAgain(ctx, lost, actor); err != nil {
		return nil, err
	}

	neverCurrent := slices.DeleteFunc(known, func(b pgstore.RegisteredScope) bool { return b.Imported || !b.CurrentSince.IsZero() })

	return registered, m.noteCurrentAgain(ctx, append(versionIDs(pgstore.ScopesOf(neverCurrent)), registered...))
}

func (m *Manager) readLostVersions(ctx context.Context, ids []reservation.VersionID) (lost []pgstore.LostVersion, _ error) {
	this, err := m.postgres.ReadAuthorityRecords(ctx, m.redis, nil)
	if err != nil {
		return nil, err
	}

	for _, id := range ids {
		keys, err := m.redis.Buckets(ctx, id)
		if err != nil && !redisstore.Damaged(err) {
			return nil, err
		}

		v, complete := lostVersionOf(id, keys, this.Server)
		if !complete {
			continue
		}

		current, err := m.currentVersion(ctx, id.ActivityID)
		if err != nil {
			return nil, err
		}
		v.Opened = current >= id.Version
		lost = append(lost, v)
	}

	return lost, nil
}

// lostVersionOf reports whether Redis has the whole version, and this server or an earlier timeline of it has created it.
func lostVersionOf(id reservation.VersionID, keys []redisstore.ScopeKeys, this pgauthority.Server) (v pgstore.LostVersion, complete bool) {
	if len(keys) == 0 {
		return v, false
	}

	meta := keys[0].Meta
	mark := pgauthority.Reading{Text: meta["registered_in"]}
	total, totalErr := reservation.ParseNumber(meta["allocation"])
	buckets, bucketsErr := reservation.ParseNumber(meta["buckets"])
	if mark.Text == "" || mark.Excludes(this) || errors.Join(totalErr, bucketsErr) != nil || buckets != int64(len(keys)) {
		return v, false
	}

	var first times
	for i, units := range reservation.Allocation(total, buckets) {
		b, err := readBucket(id.Scope(int64(i)), keys[i])
		if err != nil {
			return v, false
		}

		if i == 0 {
			first = b.times
		}
		v.Buckets = append(v.Buckets, reservation.Bucket{ID: int64(i), Initial: units, State: reservation.ScopePrepared, Confirmed: true})
	}

	v.Version = reservation.Version{VersionID: id, Total: total, Buckets: buckets, StartsAt: first.starts, EndsAt: first.ends, RetentionUntil: first.retention}
	v.TypedTimes = meta["typed_times"]
	v.TimesChange = salechange.ID(meta["times_change"])
	v.RolledFrom = rolledFrom(id, keys[0])

	return v, true
}

// registerAgain registers nothing if the versions' rows of shop.stock are lost too, and this login may not write them.
// The consumer would reject all their buyers, whereas an operator's import restores the rows.
func (m *Manager) registerAgain(ctx context.Context, lost []pgstore.LostVersion, actor string) ([]reservation.VersionID, error) {
	if len(lost) == 0 {
		return nil, nil
	}

	switch err := m.postgres.MayCreateReferenceStock(ctx); {
	case errors.Is(err, pgstore.ErrNotOperator):
		return nil, nil
	case err != nil:
		return nil, err
	}

	versions := make([]reservation.Version, len(lost))
	ids := make([]reservation.VersionID, len(lost))
	for i, v := range lost {
		versions[i] = v.Version
		ids[i] = v.Version.VersionID
	}

	if err := m.postgres.CreateReferenceStock(ctx, versions...); err != nil {
		return nil, err
	}

	return ids, m.postgres.Registry.RegisterLostVersions(ctx, lost, actor)
}

// noteCurrentAgain records which of the versions gateways sell. That is the last commit of a creation or a roll, so
// PostgreSQL may have lost it alone.
func (m *Manager) noteCurrentAgain(ctx context.Context, versions []reservation.VersionID) error {
	activities := make([]string, len(versions))
	for i, v := range versions {
		activities[i] = v.ActivityID
	}
	current := m.redis.KnownCurrentVersions(ctx, activities)

	for _, v := range versions {
		if number, known := current[v.ActivityID]; !known || number != v.Version {
			continue
		}

		if err := m.postgres.Registry.NoteCurrent(ctx, v.ActivityID, v.Version); err != nil {
			return err
		}
		delete(current, v.ActivityID)
	}

	return nil
}
