package client

import "time"

// checksPerCall is how many retry checks cost Redis about as much as one purchase.
const checksPerCall = 16

// Requests wait for others to share their check, because its round trip costs Redis as much as ten of them.
const (
	fullCheck    = 32 // requests
	maxCheckWait = 20 * time.Millisecond
	quietGaps    = 4 // see [admission.checkDue]
)

// samplePause is how often one request of a checked crowd runs the script. The daemon sees a bucket's demand only in
// its stored refusals.
const samplePause = defaultHintTTL

// turnsPerScriptTurn keeps a quarter of the time for scripts. A crowd that fills Redis with checks would never end.
const turnsPerScriptTurn = 4

// checkedLists says which of a queue's lists get the retry check instead of the script.
type checkedLists struct{ retries, refused bool }

// checking gives the retry check to a crowd at a sold-out bucket. Most apps stop at its SOLD_OUT. One that comes back
// wants a final answer, which only the script gives, so it is checked only while the scripts cannot keep up.
func (a *admission) checking(q *queue, now time.Duration) checkedLists {
	if !q.scope.hint.active(now) || !q.crowded(now) {
		return checkedLists{}
	}

	maxTurn := min(crowdWait, a.g.o.QueueWait/4)
	turn := max(maxTurn, time.Millisecond)
	scriptsTurn := now/turn%turnsPerScriptTurn == 0

	first := q.refused.front
	behind := now < q.node.overloadedUntil || (first != nil && now-first.arrived >= turn)

	return checkedLists{retries: true, refused: behind && !scriptsTurn}
}

// retryList returns the list for a retry, and whether that list gets the script.
func (a *admission) retryList(w *waiter, now time.Duration) (list *waitList, needsScript bool) {
	q := &w.scope.queue
	checking := a.checking(q, now)

	if a.refused.mayContain(&w.answer.Request) {
		return &q.refused, !checking.refused
	}

	return &q.retries, !checking.retries
}

// retryForScript returns the oldest retry that gets the script, or nil.
func (q *queue) retryForScript(checking checkedLists, now time.Duration) *waiter {
	w := q.checked.front
	if !checking.refused {
		w = older(w, q.refused.front)
	}
	if !checking.retries {
		w = older(w, q.retries.front)
	}

	if w == nil && q.retries.len > 0 && now >= q.nextSample {
		q.nextSample = now + samplePause
		return q.retries.front
	}

	return w
}

func (q *queue) crowded(now time.Duration) bool {
	perWindow := q.scope.recentRate() / int(time.Second/crowdWindow) // includes those that the hint answered
	return max(perWindow, q.node.queued) > crowdSize || now < q.node.recent.crowdUntil(crowdWindow)
}

// checkDue reports whether a retry check may leave now. If it is too early, the queue is served again in time.
// One check at a time keeps the requests in order.
func (a *admission) checkDue(q *queue, checking checkedLists, now time.Duration) bool {
	switch {
	case !checking.retries || q.checkInFlight:
		return false
	case q.retries.len >= fullCheck || (checking.refused && q.refused.len > 0):
		return true
	case q.retries.len == 0:
		return false
	}

	// A backend with few workers sends nothing more until it has its answers, so a pause in the arrivals ends the wait.
	lastArrival := q.retries.back.arrived
	meanGap := (lastArrival - q.lastCheck) / time.Duration(q.retries.len)
	quietAt := lastArrival + quietGaps*meanGap
	overdueAt := q.retries.front.arrived + min(maxCheckWait, a.g.o.QueueWait/4)

	return a.due(q, min(quietAt, overdueAt), now)
}

// gatherCheck takes the requests for a retry check out of the queue, if one is due.
func (a *admission) gatherCheck(q *queue, room int, now time.Duration) flight {
	p := flight{queue: q, check: true}
	checking := a.checking(q, now)
	if room <= 0 || !a.checkDue(q, checking, now) {
		return p
	}

	for len(p.tries) < room*checksPerCall {
		w := q.retries.front
		if checking.refused {
			w = older(w, q.refused.front)
		}
		if w == nil {
			break
		}

		p.board(w)
	}

	q.checkInFlight = true
	q.lastCheck = now

	return p
}

// finishCheck puts the retries that need the script back into the queue.
func (a *admission) finishCheck(p *flight, now time.Duration) {
	q := p.queue
	q.checkInFlight = false
	a.checkingUntil.Store(int64(now + crowdWindow))

	for _, w := range p.waiters {
		switch {
		case w.answer.Local, a.answerLocally(w, now):
			a.answered.push(w)
		case a.worstCase-(now-w.arrived) < a.g.o.Budget:
			w.shed = &queueTimeout
			a.answered.push(w)
		default:
			q.push(&q.checked, w)
		}
	}
}
