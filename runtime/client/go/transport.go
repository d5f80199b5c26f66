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
	membersPerTimeout = 3                 // A request has time to try this many silent members.
	retryWindow       = 120 * time.Second // The server keeps a write's key for this long.
)

type request struct {
	api.Call
	session    string        // The session's token, if any.
	limit      time.Duration // For all attempts, beside the wait. 0 stands for the client's timeout.
	idempotent bool          // It may be repeated without a key, and its outcome does not matter.
	silence    time.Duration // If set, the response is a stream that may pause for this long.
	isRetry    bool          // An earlier attempt may still arrive.
}

type response struct {
	header http.Header
	body   []byte
	stream io.Reader // Instead of body. It is open until the request's context ends.
	sent   time.Time // The start of the attempt that was answered.
	login  string    // The Authorization header of a stream.
}

// transport adds the credentials to requests, and repeats them until a member serves them.
type transport struct {
	members      members
	login        login
	http         http.Transport
	timeout      time.Duration
	userAgent    string
	hasConnected atomic.Bool // A member has answered, so the TLS settings work.
}

func (t *transport) send(ctx context.Context, r request) (*response, error) {
	key, isWrite := "", r.Method != http.MethodGet && !r.idempotent
	if r.limit == 0 {
		r.limit = t.timeout
	}
	if isWrite && r.Keyed {
		key, r.limit = randomID(), shorter(r.limit, retryWindow)
	}
	share := r.limit / shorter(time.Duration(len(t.members.urls)), membersPerTimeout)
	start, inDoubt, tlsFailures := time.Now(), false, 0
	for backoff := 10 * time.Millisecond; ctx.Err() == nil; backoff = shorter(2*backoff, maxBackoff) {
		member, heard := t.members.pick(r.Wait > 0 && (key != "" || !isWrite))
		timeout := shorter(share, r.Wait+r.limit-since(start)+maxBackoff)
		begun := time.Now()
		r.isRetry = inDoubt
		answer, copies, err := t.attempt(ctx, heard, member, r, key, timeout)
		if err == nil {
			return answer, nil
		}
		inDoubt = inDoubt || isWrite && copies > 1 // The error is only that of the last copy.
		problem, status := (*Error)(nil), 0
		if errors.As(err, &problem) {
			status = problem.Status
			if status != 408 && status != 429 && (status < 502 || status > 504) || problem.ResultGone {
				// A session's end also ends a call in progress, and so does a revocation in release 0.3.0.
				problem.inDoubt = isWrite && isAny(err, ErrAuthFailed, ErrSessionExpired) ||
					inDoubt && problem.mayPrecedeLookup()
				return nil, err
			}
		}
		if !t.hasConnected.Load() && isTLSRejection(err) {
			if tlsFailures++; tlsFailures == len(t.members.urls) {
				return nil, newError(ErrTLS, "%s: %w; check the option TLS and the URL's scheme",
					t.members.urls[member], err)
			}
		}
		inDoubt = inDoubt || isWrite && copies > 0 && status != 408 && status != 429 && status != 503
		if status != 429 && ctx.Err() == nil {
			t.members.failOver(member, false)
		} else if problem == nil && r.Wait == 0 && t.members.unansweredFor(member, begun) >= share {
			t.members.failOver(member, false) // The callers' deadlines are too short for the timer.
		}
		if sleep(ctx, jitter(backoff)) && (since(start) >= r.Wait+r.limit || inDoubt && key == "") {
			kind := ErrUnavailable
			if inDoubt {
				kind = ErrOutcomeUnknown
			}
			failure := newError(kind, "no member served %s %s in %v; the last error, from %s, was: %v",
				r.Method, r.Target, since(start).Round(time.Millisecond), t.members.urls[member], err)
			if problem == nil { // A member's `unavailable` would hide that an earlier attempt is in doubt.
				failure.cause = err
			}
			if !t.hasConnected.Load() {
				failure.Detail += "; check that the server runs, that this is its gateway.http port " +
					"(not ZooKeeper's), and whether that needs https://"
			}
			return nil, failure
		}
	}
	if inDoubt {
		return nil, newError(ErrOutcomeUnknown, "%s %s may have taken effect: %w", r.Method, r.Target, ctx.Err())
	}
	return nil, ctx.Err()
}

// attempt also reports how many copies of the request may have reached the member. net/http sends
// another one by itself when a reused connection breaks.
func (t *transport) attempt(parent, heard context.Context, member int, r request, key string,
	timeout time.Duration) (answer *response, copies int32, err error) {
	ctx, cancel := join(parent, heard)
	timer := time.AfterFunc(timeout+r.Wait, func() { cancel(); t.members.failOver(member, true) })
	defer func() {
		timer.Stop()
		if err != nil && ctx.Err() != nil {
			err = errors.New("the member did not answer in time")
		}
		if err != nil || r.silence == 0 {
			cancel()
		}
	}()
	var connections atomic.Int32
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connections.Add(1) }}
	out, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), r.Method,
		t.members.urls[member]+r.Target, bytes.NewReader(r.Body))
	if err != nil {
		return nil, 0, newError(ErrBadRequest, "%w", err)
	}
	authorization, sent := *t.login.header.Load(), time.Now()
	for name, value := range map[string]string{"Authorization": authorization, "Idempotency-Key": key,
		"Troupe-Session": r.session, "User-Agent": t.userAgent, "Content-Type": "application/json"} {
		if value != "" {
			out.Header.Set(name, value)
		}
	}
	if r.isRetry {
		out.Header.Set("Troupe-Retry", "1")
	}
	in, err := t.http.RoundTrip(out)
	if copies = connections.Load(); err != nil {
		return nil, copies, err
	}
	t.hasConnected.Store(true)
	t.members.answered(member)
	if r.silence != 0 && in.StatusCode < 300 {
		return &response{stream: &timedReader{in.Body, timer, r.silence}, login: authorization}, copies, nil
	}
	defer in.Body.Close()
	body, err := io.ReadAll(in.Body)
	if err != nil || in.StatusCode < 300 {
		return &response{header: in.Header, body: body, sent: sent}, copies, err
	}
	problem := problemFrom(body, in.StatusCode)
	problem.Zxid, _ = strconv.ParseUint(in.Header.Get("Troupe-Zxid"), 10, 64)
	if errors.Is(problem, ErrAuthFailed) && t.login.renew(authorization) {
		problem.Status = http.StatusServiceUnavailable // The next attempt has the file's new token.
		if strings.HasPrefix(r.Target, "/v1/recipes/") {
			problem.Status = http.StatusGatewayTimeout // A revocation also ends a running recipe call.
		}
	}
	return nil, copies, problem
}

func problemFrom(body []byte, status int) *Error {
	problem := &Error{}
	if json.Unmarshal(body, problem) != nil || problem.Code == "" {
		return &Error{Code: errUnexpected.Code, Status: status, Detail: fmt.Sprintf(
			"the server answered %d; check that it is a gateway.http with `api: true`", status)}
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
