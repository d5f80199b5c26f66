package troupe

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

const (
	maxBackoff        = 250 * time.Millisecond
	maxWaitMs         = 300_000 // The server's limit for a call, except for those of the lock recipe.
	maxSmallBody      = 64 << 10
	membersPerTimeout = 3                 // A request has time to try this many silent members.
	retryWindow       = 120 * time.Second // The server keeps a write's key for this long.
)

type request struct {
	api.Call
	session    string        // The session's token, if any.
	task       string        // The calling task, if any.
	seenSince  uint64        // The mark of seenZxids at which the session was opened.
	limit      time.Duration // For all attempts, beside the wait. 0 stands for the client's timeout.
	idempotent bool          // It may be repeated without a key, and its outcome does not matter.
	silence    time.Duration // If set, the response is a stream that may pause for this long.
	isRetry    bool          // An earlier attempt may still arrive.
	key        string        // The Idempotency-Key, which send chooses for a keyed write.

	// Set for an idle poll, of which only the first attempt waits. When it ends, a second attempt
	// ends the wait. An abort could lose a result that the server has just sent.
	idle context.Context
}

func (r request) isWrite() bool { return r.Method != http.MethodGet && !r.idempotent }

func (r request) isRepeatable() bool { return r.Keyed || !r.isWrite() }

// waitingOnly returns the retry of a waiting call, which would otherwise wait again from the start.
func (r request) waitingOnly(remaining time.Duration) request {
	var fields struct {
		WaitMs int64 `json:"wait_ms"`
	}
	if r.Wait == 0 || json.Unmarshal(r.Body, &fields) != nil || fields.WaitMs <= 0 {
		return r
	}
	if remaining < time.Millisecond {
		remaining = time.Millisecond
	}
	return r.withWait(remaining)
}

// withWait replaces the wait of a call whose body is a JSON object.
func (r request) withWait(wait time.Duration) request {
	fields := map[string]json.RawMessage{}
	_ = json.Unmarshal(r.Body, &fields)
	fields["wait_ms"] = strconv.AppendInt(nil, wait.Milliseconds(), 10)
	r.Body, _ = json.Marshal(fields)
	r.Wait = wait
	return r
}

type response struct {
	header http.Header
	body   []byte
	stream io.Reader // Instead of body. It is open until the request's context ends.
	sent   time.Time // The start of the attempt that was answered.
	login  string    // The Authorization header of a stream.

	isRepeated bool // The server may have received the request more than once.
}

// transport adds the credentials to requests, and repeats them until a member serves them.
type transport struct {
	members      members
	login        login
	seen         seenZxids
	http         http.Transport
	timeout      time.Duration
	userAgent    string
	hasConnected atomic.Bool               // A member has answered, so the TLS settings work.
	confirmed    atomic.Pointer[time.Time] // The start of the attempt that has succeeded last.
	disturbed    atomic.Pointer[time.Time] // The last interrupted attempt or new session.
}

func (t *transport) noteDisturbance() {
	now := time.Now()
	t.disturbed.Store(&now)
}

func (t *transport) send(ctx context.Context, r request) (*response, error) {
	isWrite := r.isWrite()
	if r.limit == 0 {
		r.limit = t.timeout
	}
	if isWrite && r.Keyed {
		r.limit = shorter(r.limit, retryWindow)
		r.key = randomID()
	}
	// One URL may stand for many members, but only a small, repeatable request tries them all.
	share := r.limit / membersPerTimeout
	if !r.isRepeatable() || len(r.Body) > maxSmallBody {
		share = r.limit / shorter(time.Duration(len(t.members.urls)), membersPerTimeout)
	}
	open := t.newOverlap()
	defer open.close()
	start, inDoubt, tlsFailures, brokenAttempts := time.Now(), false, 0, 0
	for next, backoff := r, 10*time.Millisecond; ctx.Err() == nil; next = r.waitingOnly(r.Wait - since(start)) {
		member, begun := t.members.pick(), time.Now()
		member.plan.timeout = shorter(share, r.Wait+r.limit-since(start)+maxBackoff)
		next.isRetry = inDoubt
		answer, wasSent, err := open.attempt(ctx, member, next)
		if r.idle != nil {
			r.idle, r.Wait = nil, shorter(r.Wait, since(start))
		}
		if err == nil {
			answer.isRepeated = next.isRetry
			return answer, nil
		} else if errors.Is(err, errSuperseded) && since(start) < r.Wait+r.limit {
			inDoubt = inDoubt || isWrite
			continue
		}
		problem, status := (*Error)(nil), 0
		if errors.As(err, &problem) {
			status = problem.Status
			if problem.isFinal() {
				// A session's end also ends a call in progress.
				problem.inDoubt = isWrite && errors.Is(err, ErrSessionExpired) || inDoubt && problem.mayPrecedeLookup()
				return nil, err
			}
		}
		if !t.hasConnected.Load() && isTLSRejection(err) {
			if tlsFailures++; tlsFailures >= t.members.count() {
				return nil, newError(ErrTLS, "%s: %w; check the option TLS and the URL's scheme",
					member.url, err)
			}
		}
		if !t.hasConnected.Load() && wasSent && !errors.Is(err, errSilent) {
			if brokenAttempts++; brokenAttempts == t.members.count() {
				if wrong := checkPorts(ctx, t.members.urls); wrong != nil {
					return nil, wrong
				}
			}
		}
		inDoubt = inDoubt || isWrite && wasSent && status != 408 && status != 429 && status != 503
		if status != 429 && ctx.Err() == nil {
			t.failOver(member, false)
		} else if problem == nil && r.Wait == 0 && t.members.unansweredFor(member, begun) >= share {
			t.failOver(member, false) // The callers' deadlines are too short for the timer.
		}
		t.noteDisturbance()
		pause := jitter(backoff)
		backoff = shorter(2*backoff, maxBackoff)
		if sleep(ctx, pause) && (since(start) >= r.Wait+r.limit || inDoubt && r.key == "") {
			kind := ErrUnavailable
			if inDoubt {
				kind = ErrOutcomeUnknown
			}
			failure := newError(kind, "no member served %s %s in %v; the last error, from %s, was: %v",
				r.Method, r.Target, since(start).Round(time.Millisecond), member.url, err)
			if problem == nil { // A member's `unavailable` would hide that an earlier attempt is in doubt.
				failure.cause = err
			}
			if !t.hasConnected.Load() {
				failure.Detail += addressHint(member.url)
			}
			return nil, failure
		}
	}
	if inDoubt {
		return nil, newError(ErrOutcomeUnknown, "%s %s may have taken effect: %w", r.Method, r.Target, ctx.Err())
	}
	return nil, ctx.Err()
}

// sendSpare makes one attempt on a new connection, without a failover.
func (t *transport) sendSpare(ctx context.Context, r request, number int) (*response, error) {
	single := t.http.Clone()
	// Since Go 1.23, a handshake outlives its request.
	single.DisableKeepAlives, single.TLSHandshakeTimeout = true, r.limit
	member := t.members.spare(number)
	member.plan.timeout = r.limit
	ctx, cancel := context.WithTimeout(ctx, r.limit)
	defer cancel()
	return t.exchange(ctx, single, member, r, &transfer{})
}

// failOver also closes the idle connections, which may lead to the failed member.
func (t *transport) failOver(failed route, isSilent bool) {
	if t.members.failOver(failed, isSilent) {
		t.http.CloseIdleConnections()
	}
}

// openStream makes one attempt. The stream ends when any request finds its member silent.
func (t *transport) openStream(parent context.Context, member route, r request) (*response, bool, error) {
	ctx, cancel := join(parent, member.heard)
	timer := time.AfterFunc(member.plan.timeout, func() { t.failOver(member, true); cancel() })
	defer timer.Stop()
	answer, err := t.exchange(ctx, &t.http, member, r, &transfer{})
	if err != nil {
		if ctx.Err() != nil {
			err = errSilent
		}
		cancel()
		return nil, false, err
	}
	answer.stream = &timedReader{answer.stream, timer, r.silence}
	return answer, false, nil
}

// exchange makes one attempt, and records its progress in state.
func (t *transport) exchange(ctx context.Context, pool *http.Transport, member route, r request,
	state *transfer) (*response, error) {
	ctx = httptrace.WithClientTrace(context.WithValue(ctx, dialPlan{}, member.plan),
		&httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { state.wasSent.Store(true) }})
	out, err := http.NewRequestWithContext(ctx, r.Method, member.url+r.Target, bytes.NewReader(r.Body))
	if err != nil {
		return nil, newError(ErrBadRequest, "%w", err)
	}
	authorization, sent := *t.login.header.Load(), time.Now()
	for name, value := range map[string]string{"Authorization": authorization, "Troupe-Session": r.session,
		"Troupe-Task": r.task, "Troupe-Recipe-Type": r.RecipeType,
		"User-Agent": t.userAgent, "Content-Type": "application/json"} {
		if value != "" {
			out.Header.Set(name, value)
		}
	}
	if zxids := t.seen.since(r.seenSince); r.session != "" && zxids != "" {
		out.Header.Set("Troupe-Last-Zxid", zxids)
	}
	if r.key != "" {
		// With the canonical spelling, net/http would repeat the write by itself when a reused
		// connection breaks, and that repetition would lack Troupe-Retry.
		out.Header["idempotency-key"] = []string{r.key}
		if r.isRetry {
			out.Header.Set("Troupe-Retry", "1")
		}
	}
	in, err := pool.RoundTrip(out)
	if err != nil {
		return nil, err
	}
	t.hasConnected.Store(true)
	t.members.answered(member)
	t.seen.note(in.Header.Get("Troupe-Zxid"))
	if in.StatusCode < 300 {
		t.confirmed.Store(&sent)
		if r.silence != 0 {
			return &response{stream: in.Body, login: authorization}, nil
		}
	}
	defer in.Body.Close()
	body, err := io.ReadAll(trackedBody{in.Body, state})
	if err != nil || in.StatusCode < 300 {
		return &response{header: in.Header, body: body, sent: sent}, err
	}
	problem := problemFrom(body, in.StatusCode)
	problem.Zxid, _ = strconv.ParseUint(in.Header.Get("Troupe-Zxid"), 10, 64)
	if errors.Is(problem, ErrAuthFailed) && t.login.renew(authorization) {
		problem.Status = http.StatusServiceUnavailable // The next attempt has the file's new token.
	}
	return nil, problem
}

// isFinal reports whether no retry can get another response.
func (e *Error) isFinal() bool {
	return e.Status != 408 && e.Status != 429 && (e.Status < 502 || e.Status > 504) || e.ResultGone
}

func problemFrom(body []byte, status int) *Error {
	problem := &Error{}
	if json.Unmarshal(body, problem) != nil || problem.Code == "" {
		return &Error{Code: errUnexpected.Code, Status: status, Detail: fmt.Sprintf(
			"the server answered %d; check that it is a gateway.http with `api: true`", status)}
	}
	if isUnknownName(problem) { // Such a server cannot know that the name is newer.
		problem.Detail += "; if the name and the component are right, the server is older than this " +
			"client, so upgrade it"
	}
	return problem
}

func isTLSRejection(err error) bool {
	var network *net.OpError
	return errors.As(err, &x509.UnknownAuthorityError{}) || errors.As(err, &x509.HostnameError{}) ||
		errors.As(err, &x509.CertificateInvalidError{}) || strings.HasPrefix(err.Error(), "tls: ") ||
		errors.As(err, &network) && network.Op == "remote error"
}

// timedReader lets the timer run only while it waits, so a slow consumer is not taken for silence.
type timedReader struct {
	reader  io.Reader
	timer   *time.Timer
	silence time.Duration
}

func (r *timedReader) Read(buffer []byte) (int, error) {
	r.timer.Reset(r.silence)
	defer r.timer.Stop()
	return r.reader.Read(buffer)
}

func jitter(ceiling time.Duration) time.Duration {
	return ceiling/2 + time.Duration(rand.Int63n(int64(ceiling/2)+1))
}
