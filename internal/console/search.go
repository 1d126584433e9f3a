package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/text/width"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// search is one id and everything that has it.
type search struct {
	ID       string
	UserOnly bool // the form asks for no other kind of id

	Kinds   []texts.Text            // of id that matched
	KindsOf map[string][]texts.Text // the same for each reservation

	Activity      string // the id, if an activity has it
	Sales         []reservation.VersionID
	MoreSales     int
	Tasks         []taskRow
	Run           *pgstore.StoredRun
	Results       []apitypes.Result // of a request
	Found         []apitypes.Explanation
	Earlier       []apitypes.Story // a user's reservations beyond those
	Unread        []unread
	Unknown       []texts.Text // why a buyer's reservations may be in no record
	Omitted       texts.Text   // how many of a buyer's reservations are not shown
	OfUser        bool         // so the page must not repeat the id
	Expired       bool         // the address holds a search that can no longer be read
	NoSuchUser    bool
	BuyersSkipped bool // searching them took too long

	inspector *status.Inspector // writes times in the reader's zone
}

// Empty reports whether nothing was found.
func (s *search) Empty() bool {
	return len(s.Sales)+len(s.Tasks)+len(s.Results)+len(s.Found) == 0 && s.Run == nil
}

// finder looks for one kind of id.
type finder func(*Console, context.Context, *search) error

// finders are chosen by the form's field "kind". A search for any id also runs those of a buyer.
var finders = map[string][]finder{
	"":            {(*Console).findSales, (*Console).findTaskByNumber, (*Console).findRun, (*Console).findTransfer, (*Console).findReservation},
	"buyer":       {(*Console).findRequest, (*Console).findUser, (*Console).findOrder},
	"reservation": {(*Console).findReservation},
	"request":     {(*Console).findRequest},
	"user":        {(*Console).findUser},
}

// maxSearchBytes leaves room for a scope's tag.
const maxSearchBytes = 400

// searchByLink shows the search, reservation or request that the address names.
func (c *Console) searchByLink(w http.ResponseWriter, r *http.Request) error {
	if sealed := r.URL.Query().Get("search"); sealed != "" {
		var typed typedSearch
		if !c.Auth.Unseal(r.Context(), sealed, &typed) {
			c.render(w, r, http.StatusOK, "search", &search{Expired: true})
			return nil
		}

		return c.search(w, r, typed.Kind, typed.ID)
	}
	if id := r.URL.Query().Get("request"); id != "" {
		return c.search(w, r, "request", id)
	}
	return c.search(w, r, "reservation", r.URL.Query().Get("id"))
}

// typedSearch is what the search form has sent.
type typedSearch struct{ Kind, ID string }

// searchByForm is a POST, so that user ids stay out of the addresses that browsers and proxies keep. It redirects to an
// address with the encrypted search, to which Back can return.
func (c *Console) searchByForm(w http.ResponseWriter, r *http.Request) error {
	typed := typedSearch{Kind: r.PostFormValue("kind"), ID: r.PostFormValue("id")}
	if len(typed.ID) > maxSearchBytes || finders[typed.Kind] == nil {
		return c.search(w, r, typed.Kind, typed.ID) // which says what is wrong
	}

	sealed, err := c.Auth.Seal(r.Context(), typed)
	if err != nil {
		return err
	}

	http.Redirect(w, r, withQuery("/reservations", url.Values{"search": {sealed}}), http.StatusSeeOther)
	return nil
}

func (c *Console) search(w http.ResponseWriter, r *http.Request, kind, id string) error {
	if finders[kind] == nil {
		return failedWith(http.StatusBadRequest, "cannot search for %q: use reservation, request or user", kind)
	}
	if len(id) > maxSearchBytes {
		return fmt.Errorf("more than %d bytes: %w", maxSearchBytes, reservation.ErrInvalidID)
	}
	inspector := c.Daemon.Inspector()
	inspector.Zone = readersZone(r)
	// Ids are pasted from logs, or typed with a Chinese keyboard.
	s := &search{ID: strings.Trim(width.Fold.String(id), " \t\r\n\"'`{},#"), inspector: inspector, UserOnly: kind == "user"}
	if s.ID != id && kind != "reservation" && reservation.ValidateBuyerID(id) == nil { // a buyer's id may hold just those characters
		typed := &search{ID: id, inspector: inspector}
		if c.runFinders(r.Context(), typed, cmp.Or(kind, "buyer")); len(typed.Found) > 0 {
			typed.UserOnly = s.UserOnly
			c.render(w, r, http.StatusOK, "search", typed)
			return nil
		}
	}
	if s.ID != "" {
		c.runFinders(r.Context(), s, kind)
		if kind == "" {
			c.addBuyers(r.Context(), s)
		}
	}
	c.render(w, r, http.StatusOK, "search", s)
	return nil
}

// addBuyers may read the shop's whole order table, so it keeps other matches waiting only for a while.
func (c *Console) addBuyers(ctx context.Context, s *search) {
	if s.Empty() {
		c.runFinders(ctx, s, "buyer")
		return
	}

	ctx, cancel := c.withPatience(ctx)
	defer cancel()

	unreadBefore := s.Unread
	c.runFinders(ctx, s, "buyer")

	if ctx.Err() != nil {
		s.Unread = unreadBefore // no service has failed
		s.BuyersSkipped = true
	}
}

// matched notes a kind of id that has matched, and the reservations that it has found.
func (s *search) matched(kind texts.Text, found ...apitypes.Explanation) {
	if s.KindsOf == nil {
		s.KindsOf = map[string][]texts.Text{}
	}

	if !slices.Contains(s.Kinds, kind) {
		s.Kinds = append(s.Kinds, kind)
	}

	for _, e := range found {
		kinds := s.KindsOf[e.ReservationID]
		if kinds == nil {
			s.Found = append(s.Found, e)
		}

		s.KindsOf[e.ReservationID] = slices.Compact(append(kinds, kind))
	}
}

func (c *Console) runFinders(ctx context.Context, s *search, kind string) {
	for _, find := range finders[kind] {
		if err := find(c, ctx, s); err != nil && statusOf(err) != http.StatusNotFound && statusOf(err) != http.StatusBadRequest {
			s.failed(apitypes.Unread{Source: status.SourcePostgres, Reason: err.Error()})
		}
	}
}

// failed keeps one failure of each source.
func (s *search) failed(failures ...apitypes.Unread) {
	for _, u := range failures {
		if !slices.ContainsFunc(s.Unread, func(known unread) bool { return known.Source == u.Source }) {
			s.Unread = append(s.Unread, unread{Source: u.Source, Reason: u.Reason})
		}
	}
}

func (c *Console) findSales(ctx context.Context, s *search) error {
	scopes, _, err := c.Daemon.Monitor.LiveScopes(ctx)
	var found []reservation.VersionID
	for _, r := range scopes {
		id := r.Scope.VersionID()
		for _, name := range []struct{ value, kind string }{
			{id.ActivityID, "match.activity"}, {id.SKUID, "match.sku"}, {id.String(), "match.scope"}, {r.Scope.Tag(), "match.scope"},
		} {
			if name.value == s.ID {
				found = append(found, id)
				s.matched(texts.Say(name.kind))
			}
		}

		if id.ActivityID == s.ID {
			s.Activity = s.ID
		}
	}
	s.Sales, s.MoreSales = first(slices.Compact(found))
	return err
}

func (c *Console) findTaskByNumber(ctx context.Context, s *search) error {
	t, err := c.readTask(ctx, s.ID)
	if err == nil {
		s.Tasks = []taskRow{rowOfTask(t)}
		s.matched(texts.Say("match.task"))
	}
	return err
}

func (c *Console) findRun(ctx context.Context, s *search) error {
	run, err := c.Daemon.Postgres.Runs.Get(ctx, s.ID)
	if err == nil {
		s.Run = &run
		s.matched(texts.Say("match.report"))
	}
	return err
}

func (c *Console) findTransfer(ctx context.Context, s *search) error {
	t, err := c.Daemon.Postgres.Transfer(ctx, s.ID)
	if err == nil {
		s.Sales = append(s.Sales, t.Key)
		s.matched(texts.Say("match.transfer"))
	}
	return err
}

// findReservation also takes the id of a reservation's message.
func (c *Console) findReservation(ctx context.Context, s *search) error {
	id := s.ID
	if parts := strings.Split(id, ":"); len(parts) > 1 && reservation.MessageID(parts[1]) == id {
		return c.explain(ctx, s, parts[1], texts.Say("match.message"))
	}
	return c.explain(ctx, s, id, texts.Say("match.reservation"))
}

func (c *Console) explain(ctx context.Context, s *search, id string, kind texts.Text) error {
	e, err := s.inspector.Reservation(ctx, id, status.In{})
	if err != nil {
		return err
	}
	v := apitypes.OfExplanation(e, c.Hasher)
	s.failed(v.Unread...)
	if v.Scope != "" || v.Postgres.Claim != "" || len(v.Postgres.Orders) > 0 {
		s.matched(kind, v)
	}
	return nil
}

func (c *Console) findRequest(ctx context.Context, s *search) error {
	f, err := s.inspector.Request(ctx, s.ID, status.In{})
	v := apitypes.OfRequest(f, c.Hasher)
	s.Results, s.Unknown = v.Results, f.Unknown
	s.failed(v.Unread...)
	if len(v.Results)+len(v.Reservations) > 0 {
		s.matched(texts.Say("match.request"), v.Reservations...)
	}
	return err
}

func (c *Console) findOrder(ctx context.Context, s *search) error {
	const lines = 20 // an order may hold several reservations
	orders, err := c.Daemon.Postgres.FindOrders(ctx, pgstore.OrderQuery{OrderID: s.ID, Limit: lines})
	for _, o := range orders {
		err = cmp.Or(err, c.explain(ctx, s, o.ReservationID, texts.Say("match.order")))
	}
	return err
}

func (c *Console) findUser(ctx context.Context, s *search) error {
	f, err := s.inspector.User(ctx, s.ID, status.In{})
	v := apitypes.OfUser(s.ID, f, c.Hasher)
	s.failed(v.Unread...)

	s.Unknown = f.Unknown
	s.Omitted = f.Omitted
	s.OfUser = len(v.Reservations) > 0
	s.NoSuchUser = errors.Is(err, pgstore.ErrNotFound)
	if s.OfUser {
		s.matched(texts.Say("match.user"), v.Reservations...)
	}

	s.Earlier = only(v.Stories, func(story apitypes.Story) bool {
		return !slices.ContainsFunc(s.Found, func(e apitypes.Explanation) bool { return e.ReservationID == story.ReservationID })
	})

	return err
}
