package lua

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// route is the node that a call goes to.
type route struct {
	client *redis.Client
	asking bool // ASK: the node serves the slot only right after ASKING
}

// group sorts calls by the node that each goes to, keeping their order.
func (r *Runner) group(ctx context.Context, calls []outcome) (groups map[route][]outcome, failed []outcome) {
	groups = map[route][]outcome{}
	if r.single != nil {
		groups[route{client: r.single}] = calls
		return groups, nil
	}
	if slices.ContainsFunc(calls, r.needsReload) {
		r.reload(ctx)
	}
	if slices.ContainsFunc(calls, func(o outcome) bool { return o.redirect != "" && !o.asking }) {
		r.cluster.ReloadState(ctx) // so that later calls are not redirected; asynchronous, and coalesced by the client
	}
	masters := map[string]*redis.Client{} // by hash tag: a batch has many calls and few scopes
	for _, o := range calls {
		to, err := r.routeOf(ctx, o, masters)
		if err != nil {
			o.err = err
			failed = append(failed, o)
			continue
		}
		o.redirect, o.asking = "", false
		groups[to] = append(groups[to], o)
	}
	return groups, failed
}

func (r *Runner) routeOf(ctx context.Context, o outcome, masters map[string]*redis.Client) (route, error) {
	c := o.call
	if o.redirect != "" {
		client := r.known(o.redirect)
		switch {
		case client != nil:
			return route{client, o.asking}, nil
		case o.asking:
			return route{}, c.failure(ErrRedirected, fmt.Errorf("ASK names %s, which has no slot yet", o.redirect))
		}
	}
	tag := c.scope.Tag()
	if client := masters[tag]; client != nil {
		return route{client: client}, nil
	}
	client, err := r.cluster.MasterForKey(ctx, c.keys[0])
	if err != nil {
		return route{}, c.failure(ErrUnreachable, err)
	}
	masters[tag] = client
	return route{client: client}, nil
}

// known returns the client of a node that the runner has met, or nil.
func (r *Runner) known(address string) *redis.Client {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.nodes {
		if n.client.Options().Addr == address || n.client.NodeAddress() == address {
			return n.client
		}
	}
	return nil
}

// forget drops a node whose client the cluster client has closed.
func (r *Runner) forget(client *redis.Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.nodes, func(_ string, n *node) bool { return n.client == client })
}

// needsReload reports whether a call is redirected to a node that only a fresh topology can show. A new master is not
// in it until its first slot has arrived, so ASK alone causes few reloads.
func (r *Runner) needsReload(o outcome) bool {
	if o.redirect == "" || r.known(o.redirect) != nil {
		return false
	}
	last := r.reloaded.Load()
	return !o.asking || last == nil || time.Since(*last) > reloadForAskEvery
}

// reload fetches the cluster's topology, once for all who ask meanwhile, and makes its masters known. If that fails
// the old topology stays, and calls that keep being redirected end with ErrRedirected.
func (r *Runner) reload(ctx context.Context) {
	done := r.reloads.DoChan("", func() (any, error) {
		defer func() { r.reloaded.Store(new(time.Now())) }()
		// ForEachMaster is the only call of the client that reloads synchronously. The client's timeouts bound it.
		return nil, r.cluster.ForEachMaster(context.WithoutCancel(ctx), func(_ context.Context, client *redis.Client) error {
			r.node(client)
			return nil
		})
	})
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// redirectTo reads MOVED or ASK from the outcome's error.
func (o *outcome) redirectTo() bool {
	if !errors.Is(o.err, ErrRedirected) {
		return false
	}
	if address, ok := redis.IsMovedError(o.err); ok {
		o.redirect, o.asking = address, false
	} else if address, ok := redis.IsAskError(o.err); ok {
		o.redirect, o.asking = address, true
	}
	o.hops++
	return o.redirect != ""
}

// stale reports whether the failure suggests that the cluster's topology has changed.
func stale(err error) bool {
	k, _ := errors.AsType[kind](err)
	switch k {
	case ErrOutcomeUnknown, ErrUnreachable, ErrReadOnly, ErrMasterDown, ErrClusterDown, ErrRedirected:
		return true
	default:
		return false
	}
}
