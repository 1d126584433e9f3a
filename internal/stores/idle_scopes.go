package stores

import "context"

// AllDecided reports whether no reservation was undecided at the last look. It asks nobody.
func (s *Scopes) AllDecided() bool {
	v := s.last.Load()
	if v == nil {
		return false
	}
	for _, watch := range v.watches {
		if !watch.WasEmpty() {
			return false
		}
	}
	return true
}

// patrolSize is how many idle scopes one patrol checks.
const patrolSize = 100

// patrol checks PostgreSQL's identity, the unchecked scopes, and the next few of the others. This is how the
// loss of an idle scope is noticed: its indexes look as empty as before.
func (s *Scopes) patrol(ctx context.Context) error {
	v, err := s.surveying.Get(ctx, 0, s.survey)
	if err != nil {
		return err
	}
	turns := max(1, (len(v.registered)+patrolSize-1)/patrolSize)
	turn := int(s.patrols.Add(1)) % turns
	w, err := s.check(ctx, v, v.pick(func(i int) bool { return i%turns == turn || v.condition(i) == unchecked }), nil)
	if err == nil && len(w.Missing) > 0 && turns > 1 { // a Redis rarely loses just one
		_, err = s.Workable(ctx)
	}
	return err
}
