package lua

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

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
	var byAddress map[string]*redis.Client
	if slices.ContainsFunc(calls, func(o outcome) bool { return o.redirect != "" }) {
		byAddress = r.reload(ctx)
	}
	masters := map[string]*redis.Client{} // by hash tag: a batch has many calls and few scopes
	for _, o := range calls {
		to, err := r.routeOf(ctx, o, byAddress, masters)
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

func (r *Runner) routeOf(
	ctx context.Context, o outcome, byAddress, masters map[string]*redis.Client,
) (route, error) {
	c := o.call
	if o.redirect != "" {
		client := byAddress[o.redirect]
		switch {
		case client != nil:
			return route{client, o.asking}, nil
		case o.asking:
			return route{}, c.failure(ErrRedirected, fmt.Errorf("ASK names %s, which is not in the cluster", o.redirect))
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

// reload refreshes the cluster's topology and returns the masters by address. If that fails the old topology
// stays, and calls that keep being redirected end with ErrRedirected.
func (r *Runner) reload(ctx context.Context) map[string]*redis.Client {
	var mu sync.Mutex
	byAddress := map[string]*redis.Client{}
	// ForEachMaster is the only call of the client that reloads synchronously.
	_ = r.cluster.ForEachMaster(ctx, func(_ context.Context, client *redis.Client) error {
		mu.Lock()
		defer mu.Unlock()
		byAddress[client.Options().Addr] = client
		byAddress[client.NodeAddress()] = client
		return nil
	})
	return byAddress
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
