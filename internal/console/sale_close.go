package console

import (
	"fmt"
	"net/http"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// closing is what the end of a version's sale leaves behind, in JSON. The numbers are those just before it.
type closing struct {
	Schema    int   `json:"schema"`
	DryRun    bool  `json:"dry_run"`
	Available int64 `json:"available"`      // units that stay unsold
	Undecided int64 `json:"undecided"`      // reservations that the daemon still settles
	Unread    int   `json:"unread_buckets"` // they are in neither number
}

// closePage previews the end of a sale. Its form goes to [Console.changeVersion].
func (c *Console) closePage(w http.ResponseWriter, r *http.Request) error {
	version, err := c.readVersion(r)
	if err != nil {
		return err
	}
	c.render(w, r, http.StatusOK, "close", version)
	return nil
}

func (c *Console) apiClose(w http.ResponseWriter, r *http.Request) error {
	f := &form{r: r}
	dryRun := f.dryRun()
	if f.err != nil {
		return f.err
	}
	v, err := c.readVersion(r)
	if err == nil && !dryRun {
		err = c.changeScopes(r, pgstore.ScopeFilter{Selection: v.Selection()}, "close")
	}
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, closing{1, dryRun, v.Available, v.Undecided, v.Unread})
	return nil
}

// readVersion reads the live numbers of the version that the path names.
func (c *Console) readVersion(r *http.Request) (*versionRow, error) {
	id, err := versionOf(r)
	if err != nil {
		return nil, err
	}
	scopes, err := c.Daemon.Postgres.Scopes(r.Context(), pgstore.ScopeFilter{Selection: id.Selection()})
	if err != nil {
		return nil, err
	}
	if len(scopes) == 0 {
		return nil, fmt.Errorf("version %s: %w", id, pgstore.ErrNotFound)
	}
	rows, _ := c.readSales(r.Context(), inspect.Sources{Scopes: scopes})
	return rows[0], nil
}
