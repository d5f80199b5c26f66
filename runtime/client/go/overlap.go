package troupe

import (
	"context"
	"errors"
	"time"
)

const (
	maxEarlierAttempts = 2
	maxRenewal         = 24 * time.Second // A wait beyond idleWait is renewed at least this often.
)

var (
	errSilent     = errors.New("the member did not answer in time")
	errSuperseded = errors.New("the member has not answered yet") // The next attempt is due.
)

// overlap has the open attempts of one request. A silent attempt stays open beside its successor.
// The call may just be slow, and the server cancels a waiting call, which loses its place, as soon
// as the call has no open attempt.
type overlap struct {
	transport *transport
	open      []*attempt // The oldest first.
	ended     chan *attempt
}

type attempt struct {
	transfer
	cancel  context.CancelFunc
	dropped chan struct{}
	answer  *response
	err     error
}

func (t *transport) newOverlap() *overlap {
	return &overlap{transport: t, ended: make(chan *attempt)}
}

// attempt starts an attempt, and returns its result or that of an earlier one. It also reports how
// many copies of the request may have reached the member.
func (o *overlap) attempt(ctx context.Context, member route, r request) (*response, int32, error) {
	t := o.transport
	if r.silence != 0 {
		return t.openStream(ctx, member, r)
	}
	if len(o.open) > maxEarlierAttempts {
		o.drop(o.open[1]) // The oldest is the most likely to have arrived.
	}
	newest, start := o.start(ctx, member, r), time.Now()
	overdue, check := time.NewTimer(member.plan.timeout+r.Wait), time.NewTicker(checkInterval)
	defer overdue.Stop()
	defer check.Stop()
	for isAborted := false; ; {
		select {
		case ended := <-o.ended:
			o.drop(ended)
			var problem *Error
			isRefused := errors.As(ended.err, &problem)
			if ended == newest && ended.err != nil && !isRefused && (isAborted || ctx.Err() != nil) {
				ended.err = errSilent
			}
			// An earlier refusal of a write proves nothing, as a later attempt may still take effect.
			if ended == newest || ended.err == nil || !r.isWrite() && isRefused && problem.isFinal() {
				return ended.answer, ended.copies.Load(), ended.err
			}
		case <-overdue.C:
			if o.isReceiving(member.plan.timeout) {
				overdue.Reset(checkInterval)
				continue
			}
			t.failOver(member, true)
			if !r.isWrite() || newest.copies.Load() > 0 {
				return nil, newest.copies.Load(), errSilent
			}
			newest.cancel() // A write that is still connecting need not leave the call in doubt.
			isAborted = true
		case <-check.C:
			if o.isReceiving(member.plan.timeout) {
				continue
			}
			// A proxy may end a long request, and a firewall may forget its connection.
			isDue := r.Wait > idleWait && since(start) >= shorter(3*t.timeout, maxRenewal) ||
				r.idle != nil && r.idle.Err() != nil
			if r.isRepeatable() && !isAborted && (isDue || t.members.hasLeft(member, r.Wait > 0)) {
				return nil, 1, errSuperseded
			}
			// No server acknowledges a wait, so the evidence is the success of a much later request.
			if confirmed := t.confirmed.Load(); confirmed != nil && confirmed.Sub(start) >= t.timeout {
				for o.open[0] != newest {
					o.drop(o.open[0])
				}
			}
		}
	}
}

// isReceiving reports whether a response is on its way. On a slow link, a further attempt would
// only delay it.
func (o *overlap) isReceiving(maxPause time.Duration) bool {
	for _, each := range o.open {
		if each.hasReceivedWithin(maxPause) {
			return true
		}
	}
	return false
}

func (o *overlap) start(parent context.Context, member route, r request) *attempt {
	ctx, cancel := context.WithCancel(parent)
	a := &attempt{cancel: cancel, dropped: make(chan struct{})}
	o.open = append(o.open, a)
	go func() {
		a.answer, a.err = o.transport.exchange(ctx, &o.transport.http, member, r, &a.transfer)
		select {
		case o.ended <- a:
		case <-a.dropped:
		}
	}()
	return a
}

// drop does nothing if the attempt was dropped before.
func (o *overlap) drop(a *attempt) {
	for i, each := range o.open {
		if each == a {
			o.open = append(o.open[:i], o.open[i+1:]...)
			a.cancel()
			close(a.dropped)
			return
		}
	}
}

func (o *overlap) close() {
	for len(o.open) > 0 {
		o.drop(o.open[0])
	}
}
