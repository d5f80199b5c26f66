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
//
// Only the newest attempt's response ends a write. An earlier attempt may have changed nothing and
// left no record, so its successor could still take effect.
type overlap struct {
	transport *transport
	open      []*attempt // The oldest first.
	ended     chan *attempt
}

type attempt struct {
	transfer
	waitEnd time.Time // Until then, the server may delay the response on purpose.
	cancel  context.CancelFunc
	dropped chan struct{}
	answer  *response
	err     error
}

func (t *transport) newOverlap() *overlap {
	return &overlap{transport: t, ended: make(chan *attempt)}
}

// attempt starts an attempt, and returns its result or, for a read, that of an earlier one. It also
// reports whether the request may have reached the member.
func (o *overlap) attempt(ctx context.Context, member route, r request) (*response, bool, error) {
	t := o.transport
	if r.silence != 0 {
		return t.openStream(ctx, member, r)
	}
	if len(o.open) > maxEarlierAttempts {
		o.drop(o.open[1]) // The oldest is the most likely to have arrived.
	}
	newest, start := o.start(ctx, member, r), time.Now()
	overdue, check := time.NewTimer(member.plan.timeout+r.Wait), time.NewTicker(checkInterval)
	defer func() { overdue.Stop() }()
	defer check.Stop()
	isExpected := false // An earlier attempt has shown when the newest one's response is due.
	for isAborted := false; ; {
		select {
		case ended := <-o.ended:
			o.drop(ended)
			var problem *Error
			isRefused := errors.As(ended.err, &problem)
			if ended == newest && ended.err != nil && !isRefused && (isAborted || ctx.Err() != nil) {
				ended.err = errSilent
			}
			isAnswer := ended.err == nil || isRefused && problem.isFinal()
			if ended == newest || isAnswer && !r.isWrite() {
				return ended.answer, ended.wasSent.Load(), ended.err
			} else if isAnswer {
				lag := start.Sub(ended.waitEnd)
				if lag < 0 {
					lag = 0
				}
				overdue.Stop()
				overdue, isExpected = time.NewTimer(lag+member.plan.timeout), true
			}
		case <-overdue.C:
			if o.isReceiving(member.plan.timeout) {
				overdue.Reset(checkInterval)
				continue
			}
			t.failOver(member, true)
			if !r.isWrite() || newest.wasSent.Load() {
				return nil, newest.wasSent.Load(), errSilent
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
			if r.isRepeatable() && !isAborted && !isExpected && (isDue || t.members.hasLeft(member, r.Wait > 0)) {
				return nil, true, errSuperseded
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
	a := &attempt{waitEnd: time.Now().Add(r.Wait), cancel: cancel, dropped: make(chan struct{})}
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
