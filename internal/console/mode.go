package console

import (
	"net/http"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/mode"
	"github.com/seckill/reconciler/internal/view"
)

// changeMode turns the mode's switch, for every instance.
func (c *Console) changeMode(w http.ResponseWriter, r *http.Request) error {
	now, err := c.switchMode(r)
	if err != nil {
		return err
	}
	return c.seeOther(w, r, "/", "mode_"+now.Mode())
}

// switchMode does what `reconciler mode` does under the same name.
func (c *Console) switchMode(r *http.Request) (mode.State, error) {
	to := r.PostFormValue("mode")
	if to != config.ModeObserve && to != config.ModeAct {
		return mode.State{}, failedWith(http.StatusBadRequest, "%q is not a mode: use observe or act", to)
	}
	return c.Daemon.SwitchMode(r.Context(), to, actorOf(r), r.PostFormValue("reason"))
}

func (c *Console) apiMode(w http.ResponseWriter, r *http.Request) error {
	now := c.Daemon.Mode(r.Context())
	if now.Unread != nil {
		return now.Unread
	}
	writeMode(w, now)
	return nil
}

func (c *Console) apiChangeMode(w http.ResponseWriter, r *http.Request) error {
	now, err := c.switchMode(r)
	if err != nil {
		return err
	}
	writeMode(w, now)
	return nil
}

func writeMode(w http.ResponseWriter, now mode.State) {
	writeJSON(w, http.StatusOK, modeAnswer{1, view.OfMode(now)})
}
