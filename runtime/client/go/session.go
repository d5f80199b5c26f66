package troupe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

const (
	checkInterval = 250 * time.Millisecond // Timers do not notice a suspension of the machine.
	closeTimeout  = 3 * time.Second

	idleWait = 25 * time.Second // Many proxies end a request after 30 s.
	// Polls stay short for this long after a failure or a new session, because only a poll's result
	// ends a helper's outage.
	settleTime = 10 * time.Second

	spareKeepalives = 10 // At most so many start in the second half of a session's timeout.
)

var keepaliveCall = api.Call{Method: http.MethodPost, Target: "/v1/sessions/keepalive"}

// Session owns ephemeral znodes. A lost session never recovers. It implements api.Caller.
type Session struct {
	ID      uint64
	Timeout time.Duration // As the server has granted it.

	client   *Client
	token    string
	mark     uint64 // Of seenZxids, when the session was opened.
	ctx      context.Context
	cancel   context.CancelFunc
	deletion sync.Once
	deleted  chan struct{} // Closed when the attempt to end the session on the server is over.

	hasEphemerals atomic.Bool // It has created some, and its end is yet to be reported.

	mutex     sync.Mutex
	confirmed time.Time // The server expires the session no earlier than Timeout after this.
	reason    *Error    // Why the session has ended; set once.
	awake     time.Time // When the process was last seen to run.

	blocked time.Duration // Positive if a blocked process has missed the keepalives; set with reason.
}

func (c *Client) openSession(ctx context.Context) (*Session, error) {
	defer c.transport.noteDisturbance()
	body, err := api.Marshal(struct {
		TimeoutMs int64 `json:"timeout_ms"`
	}{c.options.SessionTimeout.Milliseconds()})
	if err != nil {
		return nil, err
	}
	var opened struct {
		ID        uint64 `json:"id"`
		Token     string `json:"token"`
		TimeoutMs int64  `json:"timeout_ms"`
	}
	// A session that a lost response leaves behind owns nothing, and expires.
	call := api.Call{Method: http.MethodPost, Target: "/v1/sessions", Body: body}
	answer, err := c.send(ctx, request{Call: call, idempotent: true}, &opened)
	if err != nil {
		return nil, err
	}
	s := &Session{ID: opened.ID, Timeout: time.Duration(opened.TimeoutMs) * time.Millisecond,
		client: c, token: opened.Token, confirmed: answer.sent, awake: time.Now(), deleted: make(chan struct{})}
	s.mark = c.transport.seen.mark()
	s.ctx, s.cancel = context.WithCancel(c.ctx)
	if c.sessions.Store(s, nil); c.ctx.Err() != nil {
		s.close()
		return nil, ErrClosed
	}
	go s.keepAlive()
	go s.startSpares()
	go func() {
		for sleep(s.Context(), shorter(s.remaining(), checkInterval)) {
			s.mutex.Lock()
			s.awake = time.Now()
			s.mutex.Unlock()
		}
	}()
	return s, nil
}

// String omits the session's token, which fmt would otherwise print.
func (s *Session) String() string { return fmt.Sprint("session ", s.ID) }

// Context returns a context that ends with the session, or when no member has confirmed the
// session for its whole timeout.
func (s *Session) Context() context.Context {
	return &checkedContext{s.ctx, func() { _ = s.Err() }}
}

// Err returns why the session has ended, or nil while it lasts.
func (s *Session) Err() error {
	if s.client.ctx.Err() != nil {
		s.end(ErrClosed)
	} else if s.remaining() <= 0 {
		s.end(newError(ErrSessionExpired, "no member confirmed session %d for %v", s.ID, s.Timeout))
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.reason == nil {
		return nil
	}
	return s.reason
}

// Invoke sends a call of the package api in this session, and fails once the session is lost.
func (s *Session) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	return invoke(ctx, call, func(r request) (*response, error) {
		if idle, ok := ctx.Value(idleKey{}).(context.Context); ok && r.Wait > 0 && s.mayIdle() {
			r = r.withWait(idleWait)
			r.idle = idle
		}
		return s.send(ctx, r)
	})
}

// mayIdle is false if the keepalives would notice a silent member later than short polls do.
func (s *Session) mayIdle() bool {
	disturbed := s.client.transport.disturbed.Load()
	return s.Timeout <= s.client.transport.timeout && (disturbed == nil || time.Since(*disturbed) >= settleTime)
}

func (s *Session) send(parent context.Context, r request) (*response, error) {
	ctx, cancel := join(parent, s.Context())
	defer cancel()
	r.session, r.seenSince = s.token, s.mark
	answer, err := s.client.transport.send(ctx, r)
	// The response may have waited in its socket while the process was paused.
	if err == nil && s.Err() != nil && isGrant(r.Call) {
		return nil, s.Err()
	}
	if err == nil && r.Target == "/v1/txn" && bytes.Contains(r.Body, []byte(`"ephemeral":true`)) {
		s.hasEphemerals.Store(true)
	}
	var problem *Error
	if isAny(err, ErrSessionExpired, ErrAuthFailed) && errors.As(err, &problem) {
		reason := *problem
		reason.inDoubt = false
		s.end(&reason)
	} else if errors.Is(err, context.Canceled) && parent.Err() == nil && errors.As(s.Err(), &problem) {
		reason := *problem
		reason.inDoubt = errors.Is(err, ErrOutcomeUnknown)
		return nil, &reason
	}
	return answer, err
}

func (s *Session) remaining() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.Timeout - since(s.confirmed)
}

// confirm restarts the timeout. A recipe may notice the end of a session before the client does.
func (s *Session) confirm(ctx context.Context) error {
	answer, err := s.send(ctx, request{Call: keepaliveCall, idempotent: true, limit: s.Timeout * 2 / 3})
	if err != nil {
		return err
	}
	s.extend(answer.sent)
	return s.Err()
}

func (s *Session) extend(sent time.Time) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if since(s.confirmed) < s.Timeout && sent.After(s.confirmed) {
		s.confirmed = sent
	}
}

// startSpares overlaps a late keepalive with others, as a balancer may pick a silent member again.
func (s *Session) startSpares() {
	half := s.Timeout / 2
	r := request{Call: keepaliveCall, session: s.token, seenSince: s.mark, idempotent: true, limit: half}
	for number := 0; sleep(s.ctx, s.remaining()-half); {
		if s.remaining() > half {
			continue
		}
		number++
		go func(number int) { // The regular keepalive reports errors.
			if answer, err := s.client.transport.sendSpare(s.Context(), r, number); err == nil {
				s.extend(answer.sent)
			}
		}(number)
		sleep(s.ctx, half/spareKeepalives)
	}
}

func (s *Session) keepAlive() {
	for sleep(s.ctx, s.remaining()-s.Timeout*2/3) {
		if s.confirm(context.Background()) != nil {
			sleep(s.ctx, s.Timeout/10)
		}
	}
}

func (s *Session) end(reason *Error) {
	if s.hasEphemerals.Swap(false) && reason.Code != ErrClosed.Code {
		defer s.client.options.Logf("troupe: session %d is lost, and the server deletes its ephemeral "+
			"znodes; create those that you still need again", s.ID)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.reason == nil {
		if delay := since(s.awake) - checkInterval; reason.Code == ErrSessionExpired.Code &&
			since(s.confirmed) >= s.Timeout && delay >= s.Timeout/4 {
			s.blocked = delay.Round(100 * time.Millisecond)
			reason = newError(ErrSessionExpired, "session %d has expired, because this process was blocked "+
				"for at least %v and sent no keepalive", s.ID, s.blocked)
		}
		s.reason = reason
		s.cancel()
		if reason.Code != ErrClosed.Code { // Client.Close still waits for a closed one's deletion.
			s.client.sessions.Delete(s)
		}
	}
}

// delete ends the session on the server, where a new leader may have restarted its timeout.
func (s *Session) delete(ctx context.Context) error {
	call := api.Call{Method: http.MethodDelete, Target: "/v1/sessions"}
	_, err := s.client.transport.send(ctx, request{Call: call, session: s.token, idempotent: true})
	if errors.Is(err, ErrSessionExpired) {
		return nil
	}
	return err
}

// close waits briefly for the server. If no member confirms the end, the session expires.
func (s *Session) close() {
	s.end(newError(ErrClosed, "session %d is closed", s.ID))
	s.deletion.Do(func() {
		go func() {
			_ = s.delete(context.Background())
			s.client.sessions.Delete(s)
			close(s.deleted)
		}()
	})
	select {
	case <-s.deleted:
	case <-time.After(closeTimeout):
	}
}

// renewedSession replaces its session when that is lost. It implements api.Caller.
type renewedSession struct {
	client      *Client
	deletesLost bool          // The lost session's znodes are gone before the new one opens.
	turn        chan struct{} // A mutex for which a context can stop waiting.
	last        atomic.Pointer[Session]
}

func (c *Client) newRenewedSession(deletesLost bool) *renewedSession {
	return &renewedSession{client: c, deletesLost: deletesLost, turn: make(chan struct{}, 1)}
}

func (r *renewedSession) get(ctx context.Context) (*Session, error) {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	last := r.last.Load()
	if last != nil && last.Err() == nil {
		return last, nil
	}
	if last != nil && r.deletesLost && r.client.ctx.Err() == nil {
		if err := last.delete(ctx); err != nil {
			return nil, err
		}
	}
	s, err := r.client.openSession(ctx)
	if err == nil {
		r.last.Store(s)
	}
	return s, err
}

func (r *renewedSession) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	s, err := r.get(ctx)
	if err != nil {
		return nil, err
	}
	return s.Invoke(ctx, call)
}

func (r *renewedSession) close() {
	if s := r.last.Load(); s != nil {
		s.close()
	}
}
