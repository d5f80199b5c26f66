package troupe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"troupe.example/troupe/api"
)

// relayTo returns a reverse proxy for the server of the client.
func relayTo(c *Client) http.Handler {
	return httputil.NewSingleHostReverseProxy(must(url.Parse(c.options.Servers)))
}

func TestLostResponseKeepsWriteInDoubt(t *testing.T) {
	ctx, direct := connect(t)
	relay := relayTo(direct)
	var puts, laterStatus atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/put") {
			relay.ServeHTTP(w, r)
		} else if puts.Add(1) == 1 {
			relay.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler) // The connection closes without a response.
		} else {
			w.WriteHeader(int(laterStatus.Load()))
		}
	}))
	defer proxy.Close()
	c := must(Connect(ctx, Options{Servers: proxy.URL, SessionTimeout: 40 * time.Second, Timeout: time.Minute}))
	defer c.Close()
	c.transport.timeout = 2 * time.Second
	for _, status := range []int64{http.StatusServiceUnavailable, http.StatusNotFound} {
		puts.Store(0)
		laterStatus.Store(status)
		expect(t, errorOf(c.Queue("doubt").Put(ctx, []byte("a"))), ErrOutcomeUnknown)
	}
}

func TestOnlyRetryAfterUnconfirmedAttemptIsMarked(t *testing.T) {
	ctx, direct := connect(t)
	relay := relayTo(direct)
	statuses := []int{http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	marks := make(chan string, 10)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/put") {
			attempt := len(marks)
			marks <- r.Header.Get("Troupe-Retry")
			if attempt < len(statuses) {
				w.WriteHeader(statuses[attempt])
				return
			}
		}
		relay.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	c := must(Connect(ctx, Options{Servers: proxy.URL, SessionTimeout: 40 * time.Second, Timeout: time.Minute}))
	defer c.Close()
	must(c.Queue("marked").Put(ctx, []byte("a")))
	if got := fmt.Sprintf("%q", []string{<-marks, <-marks, <-marks}); got != `["" "" "1"]` {
		t.Errorf("the attempts have the Troupe-Retry headers %s", got)
	}
}

// net/http repeats some requests by itself if a reused connection closes before a response.
func TestRetryAfterBrokenReusedConnectionIsMarked(t *testing.T) {
	ctx, direct := connect(t)
	relay := relayTo(direct)
	var connections sync.Map
	var hasBroken atomic.Bool
	marks := make(chan string, 10)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, isReused := connections.LoadOrStore(r.RemoteAddr, true)
		if strings.HasSuffix(r.URL.Path, "/put") {
			if hasBroken.Load() {
				marks <- r.Header.Get("Troupe-Retry")
			} else if isReused {
				hasBroken.Store(true)
				panic(http.ErrAbortHandler)
			}
		}
		relay.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	c := must(Connect(ctx, Options{Servers: proxy.URL, SessionTimeout: 40 * time.Second, Timeout: time.Minute}))
	defer c.Close()
	for puts := 0; !hasBroken.Load(); puts++ {
		if puts == 10 {
			t.Fatal("no write has reused a connection")
		}
		must(c.Queue("reused").Put(ctx, []byte("a")))
	}
	if mark := <-marks; mark != "1" {
		t.Errorf("the repetition has the Troupe-Retry header %q", mark)
	}
}

// loseFirstResponse returns a client whose first call of a queue's method takes effect without a
// response. It runs meanwhile before that call is repeated. The retries go to the handler later.
func loseFirstResponse(ctx context.Context, t *testing.T, direct *Client, method string,
	meanwhile func(response []byte), later http.Handler) *Client {
	relay := relayTo(direct)
	var attempts atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/recipes/queues/"+method {
			relay.ServeHTTP(w, r)
		} else if attempts.Add(1) == 1 {
			lost := httptest.NewRecorder()
			relay.ServeHTTP(lost, r)
			meanwhile(lost.Body.Bytes())
			panic(http.ErrAbortHandler)
		} else {
			later.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	c := must(Connect(ctx, Options{Servers: proxy.URL, SessionTimeout: 40 * time.Second}))
	t.Cleanup(func() { c.Close() })
	return c
}

func TestQuarantineAfterLostResponseKeepsWriteInDoubt(t *testing.T) {
	ctx, direct := connect(t)
	quarantine := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusLocked)
		fmt.Fprint(w, `{"status": 423, "code": "quarantined"}`)
	})
	c := loseFirstResponse(ctx, t, direct, "put", func([]byte) {}, quarantine)
	expect(t, errorOf(c.Queue("locked").Put(ctx, []byte("a"))), ErrOutcomeUnknown)
	equal(t, errors.Is(errorOf(c.Queue("locked").Put(ctx, []byte("b"))), ErrOutcomeUnknown), false)
}

func TestRetriesEndWhenResultIsGone(t *testing.T) {
	ctx, direct := connect(t)
	must(direct.Queue("gone").Put(ctx, []byte(strings.Repeat("x", 2000))))
	c := loseFirstResponse(ctx, t, direct, "take", func(response []byte) {
		var taken struct{ Messages []struct{ Receipt string } }
		expect(t, json.Unmarshal(response, &taken), nil)
		must(direct.Invoke(ctx, api.Call{Method: http.MethodPost, Target: "/v1/recipes/queues/ack",
			Body: []byte(fmt.Sprintf(`{"queue": "gone", "receipt": %q}`, taken.Messages[0].Receipt))}))
	}, relayTo(direct))
	var problem *Error
	err := errorOf(api.NewQueues(c).Take(ctx, api.QueuesTakeParams{Queue: "gone"}))
	expect(t, err, ErrOutcomeUnknown)
	equal(t, errors.As(err, &problem) && problem.ResultGone, true)
}

func TestCallsWithShortDeadlinesLeaveSilentMember(t *testing.T) {
	ctx, direct := connect(t)
	relay := relayTo(direct)
	var isSilent atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isSilent.Load() && r.Method == http.MethodGet {
			<-r.Context().Done()
		} else {
			relay.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()
	c := must(Connect(ctx, Options{Servers: proxy.URL + "," + direct.options.Servers, Timeout: time.Minute}))
	defer c.Close()
	session := must(c.Session(ctx))
	session.close() // As after an outage, no keepalive can notice the silence.
	<-session.deleted
	isSilent.Store(true)
	c.transport.timeout = 2 * time.Second
	waitUntil(ctx, t, func() bool {
		short, cancel := context.WithTimeout(ctx, 400*time.Millisecond)
		defer cancel()
		return errorOf(c.Get(short, "/")) == nil
	})
}

// The first member falls silent only after the keepalives have moved to the second.
func TestWaiterFollowsFailover(t *testing.T) {
	ctx, direct := connect(t)
	relay, resume := relayTo(direct), make(chan struct{})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/failover") {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if strings.HasSuffix(r.URL.Path, "/acquire") {
			relay.ServeHTTP(httptest.NewRecorder(), r)
			<-resume
		} else {
			relay.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()
	defer close(resume)
	options := direct.options
	options.Servers = proxy.URL + "," + options.Servers
	c := must(Connect(ctx, options))
	defer c.Close()
	held := must(direct.Lock(ctx, "moved", LockOptions{}))
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	waiter := start(func() error { return errorOf(c.Lock(limited, "moved", LockOptions{})) })
	waitUntil(ctx, t, func() bool {
		return len(must(api.NewLocks(direct).Claims(ctx, api.LocksClaimsParams{Path: held.Path})).Claims) == 2
	})
	expect(t, errorOf(c.Get(ctx, "/failover")), ErrNoNode)
	expect(t, held.Release(), nil)
	expect(t, waiter(), nil)
}

func TestZooKeeperPortGetsHint(t *testing.T) {
	options := Options{Servers: startServer(t).ZooKeeper, Timeout: time.Second}
	err := errorOf(Connect(context.Background(), options))
	expect(t, err, ErrUnavailable)
	equal(t, strings.Contains(err.Error(), "gateway.http port"), true)
}

func TestWatchOutlastsReplacementOfTokenFile(t *testing.T) {
	ctx, open := connect(t)
	server, options := api.NewServer(open), open.options
	expect(t, server.AddUser(ctx, api.AddUserParams{User: "rotated"}), nil)
	options.TokenFile = t.TempDir() + "/token"
	writeNewToken := func() string {
		token := must(server.CreateToken(ctx, api.CreateTokenParams{User: "rotated"}))
		expect(t, os.WriteFile(options.TokenFile, []byte(token.Token), 0o600), nil)
		return token.ID
	}
	first := writeNewToken()
	c := must(Connect(ctx, options))
	defer c.Close()
	watch := must(c.Watch(ctx, "/rotated", WatchOptions{}))
	second := writeNewToken()
	expect(t, server.RevokeToken(ctx, api.RevokeTokenParams{Token: first}), nil)
	must(open.Create(ctx, "/rotated", nil, CreateOptions{}))
	expect(t, errorOf(watch.Next()), nil)
	expect(t, server.RevokeToken(ctx, api.RevokeTokenParams{Token: second}), nil)
	expect(t, errorOf(watch.Next()), ErrAuthFailed)
}

func TestRevocationLeavesRunningCallInDoubt(t *testing.T) {
	ctx, open := connect(t)
	server, options := api.NewServer(open), open.options
	expect(t, server.AddUser(ctx, api.AddUserParams{User: "revoked"}), nil)
	token := must(server.CreateToken(ctx, api.CreateTokenParams{User: "revoked"}))
	options.Token = token.Token
	c := must(Connect(ctx, options))
	defer c.Close()
	held := must(open.Lock(ctx, "doubt", LockOptions{}))
	call := start(func() error {
		return errorOf(api.NewLocks(c).Acquire(ctx, api.LocksAcquireParams{WaitMs: maxWaitMs,
			Locks: []api.LocksWantedLock{{Path: held.Path}}}))
	})
	waitUntil(ctx, t, func() bool {
		return len(must(api.NewLocks(open).Claims(ctx, api.LocksClaimsParams{Path: held.Path})).Claims) == 2
	})
	expect(t, server.RevokeToken(ctx, api.RevokeTokenParams{Token: token.ID}), nil)
	err := call()
	expect(t, err, ErrAuthFailed)
	expect(t, err, ErrOutcomeUnknown)
}

func TestCallWithReplacedTokenIsRepeated(t *testing.T) {
	ctx, open := connect(t)
	server, options, relay := api.NewServer(open), open.options, relayTo(open)
	var puts atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/put") && puts.Add(1) > 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			relay.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()
	options.Servers, options.TokenFile = proxy.URL, t.TempDir()+"/token"
	expect(t, server.AddUser(ctx, api.AddUserParams{User: "replaced"}), nil)
	previous := ""
	rotate := func() {
		token := must(server.CreateToken(ctx, api.CreateTokenParams{User: "replaced"}))
		expect(t, os.WriteFile(options.TokenFile, []byte(token.Token), 0o600), nil)
		if previous != "" {
			expect(t, server.RevokeToken(ctx, api.RevokeTokenParams{Token: previous}), nil)
		}
		previous = token.ID
	}
	rotate()
	c := must(Connect(ctx, options))
	defer c.Close()
	rotate() // This write has no key. Only its repetition with the new token can get no_auth.
	expect(t, api.NewServer(c).AddUser(ctx, api.AddUserParams{User: "forbidden"}), ErrNoAuth)
	c.transport.timeout = 2 * time.Second
	for _, keyed := range []bool{true, false} { // The refused attempt has changed nothing.
		rotate()
		puts.Store(0)
		err := errorOf(c.Invoke(ctx, api.Call{Method: http.MethodPost, Target: "/v1/recipes/queues/put",
			Body: []byte(`{"queue": "replaced", "data": "once"}`), Keyed: keyed}))
		expect(t, err, ErrUnavailable)
		equal(t, puts.Load() > 1, true)
	}
}

func TestProxyThatOffersHTTP2(t *testing.T) {
	ctx, direct := connect(t)
	proxy := httptest.NewUnstartedServer(relayTo(direct))
	proxy.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	proxy.StartTLS()
	defer proxy.Close()
	// An http.Transport adds these protocols to a configuration that the application shares with it.
	shared := &tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"h2", "http/1.1"}}
	shared.RootCAs.AddCert(proxy.Certificate())
	must(Connect(ctx, Options{Servers: proxy.URL, TLS: shared, Timeout: 20 * time.Second})).Close()
	equal(t, len(shared.NextProtos), 2)
}

func TestCAFromTheEnvironment(t *testing.T) {
	ctx, direct := connect(t)
	proxy := httptest.NewTLSServer(relayTo(direct))
	defer proxy.Close()
	file := t.TempDir() + "/ca.pem"
	t.Setenv("TROUPE_TLS_CA", file)
	expect(t, errorOf(Connect(ctx, Options{Servers: proxy.URL})), ErrBadRequest)
	must(Connect(ctx, direct.options)).Close()
	block := pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}
	expect(t, os.WriteFile(file, pem.EncodeToMemory(&block), 0o600), nil)
	must(Connect(ctx, Options{Servers: proxy.URL, Timeout: 20 * time.Second})).Close()
}

func TestPrintedValuesHaveNoToken(t *testing.T) {
	ctx, open := connect(t)
	options := open.options
	options.Token = testToken
	c := must(Connect(ctx, options))
	defer c.Close()
	session := must(c.Session(ctx))
	text := fmt.Sprintf("%+v %+v %+v", c, session, must(c.Watch(ctx, "/", WatchOptions{})))
	equal(t, strings.Contains(text, options.Token) || strings.Contains(text, session.token), false)
}
