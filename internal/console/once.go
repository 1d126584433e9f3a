package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/seckill/reconciler/internal/admin"
)

// onceField is drawn for each page, so that a form which is sent twice differs from one that is filled in again.
const onceField = "once"

// answerPoll is how often a second click looks for the answer to the first.
const answerPoll = 100 * time.Millisecond

// recordedAnswer is a response that can be sent again.
type recordedAnswer struct {
	Status int         `json:"status"`
	Fields http.Header `json:"header"`
	Body   []byte      `json:"body"`
}

func (a *recordedAnswer) Header() http.Header { return a.Fields }

func (a *recordedAnswer) WriteHeader(status int) { a.Status = status }

func (a *recordedAnswer) Write(p []byte) (int, error) {
	a.Body = append(a.Body, p...)
	return len(p), nil
}

// tokenPlaceholder stands for the form token in a stored page, since others may read the database.
const tokenPlaceholder = "<form token>"

// with returns the answer with another value in its forms' token fields.
func (a *recordedAnswer) with(oldToken, newToken string) *recordedAnswer {
	return &recordedAnswer{a.Status, a.Fields, bytes.ReplaceAll(a.Body, []byte(`"`+oldToken+`"`), []byte(`"`+newToken+`"`))}
}

func (a *recordedAnswer) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), a.Fields)
	w.WriteHeader(a.Status)
	_, _ = w.Write(a.Body) //nolint:gosec,nolintlint // a page of ours; the client may be gone
}

// once gives a form that is sent again, by a double click or a reload, the answer to the first. The answer is kept in
// PostgreSQL, because the two may reach different instances. From the status failsFrom on, the form may be tried again.
// So may one that has no answer after the change's limit, because its instance has died.
func (c *Console) once(h handler, failsFrom int, limit time.Duration) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		token := admin.CallerOf(r.Context()).FormToken
		if r.PostFormValue(onceField) == "" || token == "" {
			return h(w, r)
		}

		form := fmt.Sprintf("%x", sha256.Sum256([]byte(r.URL.Path+"?"+r.PostForm.Encode())))
		earlier, err := c.claimForm(r.Context(), form, max(limit, 10*c.Patience))
		if err != nil {
			return err
		}
		if earlier != nil {
			earlier.with(tokenPlaceholder, token).send(w)
			return nil
		}

		answer := &recordedAnswer{Status: http.StatusOK, Fields: http.Header{}}
		err = h(answer, r)
		c.settleForm(r.Context(), form, answer.with(token, tokenPlaceholder), err == nil && answer.Status < failsFrom)
		if err == nil {
			answer.send(w)
		}

		return err
	}
}

// claimForm returns nil if this request is to make the change. Otherwise it waits for the answer of the one that does.
func (c *Console) claimForm(ctx context.Context, form string, limit time.Duration) (*recordedAnswer, error) {
	for {
		first, stored, err := c.Daemon.Postgres.ClaimForm(ctx, form, limit)
		if err != nil || first {
			return nil, err
		}
		if stored != nil {
			var answer recordedAnswer
			return &answer, json.Unmarshal(stored, &answer)
		}

		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("this form was sent before, and that change has not ended yet: reload this page to see its result, or fill in the form again: %w", ctx.Err())
		case <-time.After(answerPoll):
		}
	}
}

// settleForm only logs a failure, because the change itself has its answer.
func (c *Console) settleForm(ctx context.Context, form string, answer *recordedAnswer, keep bool) {
	ctx, cancel := c.withPatience(context.WithoutCancel(ctx))
	defer cancel()

	stored, err := json.Marshal(answer)
	if err == nil && keep {
		err = c.Daemon.Postgres.AnswerForm(ctx, form, stored)
	} else {
		err = c.Daemon.Postgres.ReleaseForm(ctx, form)
	}

	if err != nil {
		c.Log.Warn("the answer to a form was not stored: if its page is reloaded, that fails, and the form must be filled in again", "error", err)
	}
}
