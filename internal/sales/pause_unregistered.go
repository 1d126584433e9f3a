package sales

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// pauseScan bounds the search for the SKUs of a version that the shop's own tool has made.
const pauseScan = 10 * time.Second

// pauseUnregistered pauses a version that Redis sells and the registry lacks, as after a PostgreSQL failover. Whatever
// registers that version later records the pause. It returns notChosen unless there is such a version.
func (m *Manager) pauseUnregistered(ctx context.Context, r StateRequest, notChosen error) (change StateChange, _ error) {
	held, err := m.chooseInRedis(ctx, r.Choice)
	if err != nil || len(held.Sales) == 0 {
		return change, errors.Join(notChosen, err)
	}

	registered, err := m.registered(ctx, held.IDs()...)
	if err != nil {
		return change, err
	}
	if len(versionIDs(pgstore.ScopesOf(registered))) == len(held.Sales) {
		return change, notChosen
	}

	if change.Chosen, err = held.forState(lua.StatePaused, false); err != nil {
		return change, err
	}

	origin := pgstore.PauseOfActivity
	if held.named {
		origin = pgstore.PauseOfSKU
	}

	change, err = m.reviewAndApply(ctx, r, change, lua.StatePaused, func() error {
		pause := newStop(lua.StatePaused, origin)
		if err := m.setState(ctx, change.Scopes(), lua.StateActive, pause); err != nil {
			return err
		}

		paused := setOf(change.Scopes())
		toRecord := slices.DeleteFunc(pgstore.ScopesOf(registered), func(s reservation.Scope) bool { return !paused[s] })

		return m.recordPause(ctx, toRecord, pause, r.Actor, r.Reason)
	})

	if err == nil && !r.DryRun {
		change.Warnings = append(change.Warnings, pausedOnlyInRedis(r.ActivityID, held.Version))
		change.Unconfirmed = true
	}

	return change, err
}

func pausedOnlyInRedis(activityID string, version int64) texts.Text {
	return texts.Say("pause.unregistered", "version", version, "activity", activityID)
}

// pauseLostSKUs extends the pause of an activity to the SKUs that were added to its version just before a PostgreSQL
// failover. They would otherwise go on selling, and be registered again as open. It returns those that it has paused.
func (m *Manager) pauseLostSKUs(ctx context.Context, c Choice, registered Chosen) (skus []string, _ error) {
	if registered.named {
		return nil, nil
	}

	listed, _ := m.listedVersions(ctx) // a node that is down must not fail the pause of the others
	known := setOf(registered.IDs())

	var open []reservation.Scope
	for _, id := range listed {
		if id.ActivityID != c.ActivityID || id.Version != registered.Version || known[id] {
			continue
		}

		sale, err := m.saleInRedis(ctx, id, c.Bucket, stores.NoVersion)
		if err != nil {
			return nil, failedHalfway(texts.Say("unfinished.pause", "sku", id.SKUID), err)
		}

		pausable, _ := Chosen{Sales: []Sale{sale}}.forState(lua.StatePaused, false) // a closed or unopened one sells nothing
		if scopes := pausable.Scopes(); len(scopes) > 0 {
			skus = append(skus, id.SKUID)
			open = append(open, scopes...)
		}
	}

	if err := m.setState(ctx, open, lua.StateActive, newStop(lua.StatePaused, pgstore.PauseOfActivity)); err != nil {
		return nil, err
	}

	return skus, nil
}

// chooseInRedis is [Manager.Choose] without the registry. It chooses nothing unless Redis holds every named SKU.
func (m *Manager) chooseInRedis(ctx context.Context, c Choice) (Chosen, error) {
	current, err := m.currentVersion(ctx, c.ActivityID)
	if err != nil {
		return Chosen{}, err
	}

	chosen := Chosen{Version: *cmp.Or(c.Version, &current), named: len(c.SKUs) > 0}
	if chosen.Version < 0 {
		return Chosen{}, nil
	}

	skus := slices.Clone(c.SKUs)
	if !chosen.named {
		if skus, err = m.skusInRedis(ctx, c.ActivityID, chosen.Version, chosen.Version == current); err != nil {
			return Chosen{}, err
		}
	}
	slices.Sort(skus)

	for _, sku := range slices.Compact(skus) {
		sale, err := m.saleInRedis(ctx, reservation.VersionID{ActivityID: c.ActivityID, SKUID: sku, Version: chosen.Version}, c.Bucket, current)
		if err != nil || (len(sale.Live) == 0 && chosen.named) {
			return Chosen{}, err
		}
		if len(sale.Live) > 0 {
			chosen.Sales = append(chosen.Sales, sale)
		}
	}

	return chosen, nil
}

// skusInRedis scans all keys only for a version on sale that no list has. So a mistyped version costs no scan.
func (m *Manager) skusInRedis(ctx context.Context, activityID string, version int64, onSale bool) (skus []string, _ error) {
	other := func(v reservation.VersionID) bool { return v.ActivityID != activityID || v.Version != version }

	found, err := m.listedVersions(ctx)
	found = slices.DeleteFunc(found, other)

	if len(found) == 0 && err == nil && onSale {
		bound, cancel := context.WithTimeout(ctx, pauseScan)
		defer cancel()

		var held map[reservation.VersionID]int64
		held, err = m.redis.ScanVersions(bound)
		found = slices.DeleteFunc(slices.Collect(maps.Keys(held)), other)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", texts.Refuse(nil, texts.Say("state.unlisted", "version", version)), err)
	}

	for _, v := range found {
		skus = append(skus, v.SKUID)
	}

	return skus, nil
}

func (m *Manager) saleInRedis(ctx context.Context, id reservation.VersionID, bucket *int64, current int64) (Sale, error) {
	keys, err := m.readBuckets(ctx, id)
	if err != nil {
		return Sale{}, err
	}

	var scopes []reservation.Scope
	for i, k := range keys {
		if len(k.Meta) > 0 && (bucket == nil || *bucket == int64(i)) {
			scopes = append(scopes, id.Scope(int64(i)))
		}
	}

	var sale Sale
	for i, snapshot := range m.redis.SnapshotsWithStates(ctx, scopes) {
		b := new(bucketReader).meta(scopes[i], keys[scopes[i].Bucket].Meta) // a sale that breaks the contract must stop too
		row := pgstore.RegisteredScope{
			Scope: scopes[i], State: string(snapshot.State), Buckets: int64(len(keys)),
			StartsAt: b.times.starts, EndsAt: b.times.ends, RetentionUntil: b.times.retention,
		}

		sale.Version = row.Version()
		sale.Live = append(sale.Live, stores.LiveBucket{RegisteredScope: row, Redis: snapshot, Current: current, ReadAt: time.Now()})
	}

	return sale, nil
}
