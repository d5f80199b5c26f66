// Package troupe is a client of Troupe's HTTP API: the tree, watches, locks, elections, queues,
// topics, jobs, workers and services. The package api has typed calls for all other methods.
//
// A Client uses one member until that fails, and repeats an interrupted write with an idempotency
// key, so the write takes effect once. Goroutines may share a Client.
package troupe

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

const defaultSessionTimeout = 10 * time.Second

const pollMs = 1000 // A long wait is a series of polls, so that a helper can stop between them.

// Options configure a Client. Only Servers is required.
type Options struct {
	// Servers are the members' HTTP addresses, separated by commas. An address may end in the path
	// prefix of a reverse proxy.
	Servers string
	// TLS has the trusted CAs and the client's certificate. With it, all servers must use https.
	// Without RootCAs, https trusts the file that TROUPE_TLS_CA names, or else the system's CAs.
	TLS *tls.Config

	// Without Token, TokenFile and User, the variable TROUPE_AUTH_TOKEN or TROUPE_AUTH_TOKEN_FILE
	// supplies the token. The file is read again when the server rejects its token.
	Token, TokenFile string
	User, Password   string // A digest identity.

	SessionTimeout time.Duration // By default 10 s. A stated one above the server's maximum is refused.
	Timeout        time.Duration // For the attempts of one call, beside its wait; by default 10 s.
	MaxOutage      time.Duration // For the reconnection of a long-running call; by default unlimited.

	// WaitForServer makes Connect wait through an outage as a long-running call does, instead of
	// failing after Timeout.
	WaitForServer bool

	Logf func(format string, arguments ...any) // Receives warnings; by default log.Printf.
}

// Client is a connection to an ensemble. It implements api.Caller.
type Client struct {
	options      Options
	transport    transport
	ctx          context.Context // Ends with Close.
	cancel       context.CancelFunc
	shared       *renewedSession
	sessions     sync.Map // Its keys are the sessions that Close must end.
	idle         idleSessions
	defaultLocks atomic.Pointer[lockComponent]
	lockMounts   sync.Map      // The name of the component at each mount.
	monitors     sync.Map      // A *runMonitor for each Job.Component.
	runReads     chan struct{} // Limits the concurrent reads of all handles of runs.
}

// Connect opens a session. ctx limits only the connecting.
func Connect(ctx context.Context, options Options) (*Client, error) {
	if options.SessionTimeout < 0 || options.Timeout < 0 || options.MaxOutage < 0 {
		return nil, newError(ErrBadRequest, "SessionTimeout, Timeout and MaxOutage must not be negative")
	}
	statedTimeout := options.SessionTimeout
	options.SessionTimeout = orDefault(options.SessionTimeout, defaultSessionTimeout)
	if options.Logf == nil {
		options.Logf = log.Printf
	}
	c := &Client{options: options}
	t := &c.transport
	if err := t.login.configure(options); err != nil {
		return nil, err
	}
	if err := t.members.configure(options, *t.login.header.Load() != ""); err != nil {
		return nil, err
	}
	t.timeout = orDefault(options.Timeout, 10*time.Second)
	t.userAgent = fmt.Sprintf("troupe-go (%s, pid %d on %s)",
		plainName(filepath.Base(os.Args[0])), os.Getpid(), hostName())
	t.http.TLSClientConfig, t.http.TLSHandshakeTimeout = orDefault(options.TLS, &tls.Config{}).Clone(), t.timeout
	if err := trustFromEnvironment(t.http.TLSClientConfig, t.members.urls); err != nil {
		return nil, err
	}
	// With HTTP/2, the next attempt would use the connection that has just been silent.
	t.http.TLSClientConfig.NextProtos = nil
	t.http.MaxIdleConnsPerHost, t.http.IdleConnTimeout = 16, 20*time.Second // The server allows 30 s.
	t.http.DialContext = dial
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.runReads = make(chan struct{}, maxRunReads)
	c.shared = c.newRenewedSession(false)
	if err := c.open(ctx, statedTimeout); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// open opens the first session. Even with WaitForServer, a wrong port is an error. Later
// sessions accept any timeout, so that a server's new limit ends no program.
func (c *Client) open(ctx context.Context, statedTimeout time.Duration) (permanent error) {
	if err := c.retry(ctx, "the client", func() error {
		session, err := c.shared.get(ctx)
		if err == nil && session.Timeout < statedTimeout.Truncate(time.Millisecond) {
			permanent = newError(ErrBadRequest, "SessionTimeout is %v, but the server allows at most %v; "+
				"lower it, or raise the server's sessions.timeout.max", statedTimeout, session.Timeout)
			return nil
		}
		missing := &Error{}
		errors.As(err, &missing)
		if err == nil || c.options.WaitForServer && !missing.isWrongAddress {
			return err
		}
		if permanent = err; missing.Code == ErrUnavailable.Code && missing != ErrUnavailable && !missing.isWrongAddress {
			missing.Detail += "; to wait for a server, set Options.WaitForServer"
		}
		return nil
	}); err != nil {
		return err
	}
	return permanent
}

// Close ends all sessions with their locks and ephemeral znodes, and all calls and handlers. It
// waits for up to three seconds; a session whose end no member confirms expires. So does a
// session that was still being opened, which owns nothing. Close returns nil.
func (c *Client) Close() error {
	c.cancel()
	var closing sync.WaitGroup
	c.sessions.Range(func(session, _ any) bool {
		closing.Add(1)
		go func() { defer closing.Done(); session.(*Session).close() }()
		return true
	})
	closing.Wait()
	c.transport.http.CloseIdleConnections()
	return nil
}

// String omits the credentials, which fmt would otherwise print.
func (c *Client) String() string { return "the client of " + c.options.Servers }

// Session returns the session of the client's calls. If the last one is lost, it opens a new one.
func (c *Client) Session(ctx context.Context) (*Session, error) { return c.shared.get(ctx) }

// Invoke sends a call of the package api in the current session.
func (c *Client) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	return c.shared.Invoke(ctx, call)
}

// send sends a request without a session. Unless result is nil, it receives the JSON response.
func (c *Client) send(parent context.Context, r request, result any) (*response, error) {
	ctx, cancel := join(parent, c.ctx)
	defer cancel()
	answer, err := c.transport.send(ctx, r)
	if err != nil && c.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if err == nil && result != nil {
		err = api.Unmarshal(answer.body, result)
	}
	return answer, err
}

// retry repeats action through an outage. When ctx ends, it returns the action's last error.
func (c *Client) retry(ctx context.Context, subject string, action func() error) error {
	err := action()
	if !isInterruption(err) || ctx.Err() != nil {
		return err
	}
	c.options.Logf("troupe: %s is reconnecting: %v", subject, err)
	start := time.Now()
	// A new leader keeps the old session's znodes for one timeout. The helper must be back by then.
	ceiling := shorter(2*time.Second, c.options.SessionTimeout/4)
	for backoff := 100 * time.Millisecond; isInterruption(err); backoff = shorter(2*backoff, ceiling) {
		if limit := c.options.MaxOutage; limit > 0 && since(start) >= limit {
			return newError(ErrMaxOutage, "%s could not reconnect within %v: %w", subject, limit, err)
		}
		if !sleep(ctx, jitter(backoff)) {
			return err
		}
		err = action()
	}
	if err == nil {
		c.options.Logf("troupe: %s has reconnected", subject)
	}
	return err
}

// protect turns a handler's panic into an error, so that one message or task cannot end the others.
func (c *Client) protect(handler func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			c.options.Logf("troupe: a handler has panicked: %v\n%s", value, debug.Stack())
			err = &TaskError{Class: "panic", Err: errors.New(fmt.Sprint("panic: ", value))}
		}
	}()
	return handler()
}

func orDefault[T comparable](value, fallback T) T {
	var zero T
	if value == zero {
		return fallback
	}
	return value
}

func randomID() string {
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		panic(err) // A repeated key would drop writes.
	}
	return hex.EncodeToString(id[:])
}

func hostName() string {
	name, _ := os.Hostname()
	return plainName(name)
}

func plainName(name string) string {
	return fmt.Sprintf("%.40s", regexp.MustCompile(`[^A-Za-z0-9]`).ReplaceAllString(name, "-"))
}
