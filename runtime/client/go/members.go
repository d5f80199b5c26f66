package troupe

import (
	"context"
	"net"
	"net/url"
	"strings"
	"sync"
	"time"
)

// members sends all requests to one member until that member fails. A URL may stand for several
// servers: a name with several addresses, or a load balancer.
type members struct {
	urls      []string     // Without a final slash.
	addresses []*addresses // Of each URL.

	mutex   sync.Mutex
	turn    int               // The number of failovers. It selects the current URL.
	heard   []context.Context // Of each URL; it ends, and is replaced, when the member is silent.
	abandon []context.CancelFunc
	// The last turn whose server the client has left, and the last whose server was silent.
	leftTurn, silentTurn int
	// The start of the first cancelled attempt since the current member's last answer, or zero.
	unanswered time.Time
}

// route is the destination of one attempt.
type route struct {
	url     string
	plan    dialPlan
	turn    int             // Negative for a spare keepalive.
	heard   context.Context // It ends when a stream must move to another member.
	abandon context.CancelFunc
}

func (m *members) configure(o Options, hasLogin bool) error {
	for _, server := range strings.Split(o.Servers, ",") {
		server = strings.TrimSpace(server)
		hasScheme := strings.Contains(server, "://")
		if !hasScheme {
			if o.TLS != nil {
				server = "https://" + server
			} else {
				server = "http://" + server
			}
		}
		u, err := url.Parse(strings.TrimRight(server, "/"))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
			u.User != nil || u.RawQuery+u.Fragment != "" || u.Path == "/v1" {
			return newError(ErrBadRequest, "entry %d of Servers must be http[s]://HOST:PORT[/PREFIX], "+
				"without /v1 and without credentials", len(m.urls)+1)
		}
		if u.Scheme == "http" && o.TLS != nil {
			return newError(ErrBadRequest, "the option TLS needs https:// instead of %s", u)
		}
		isLocal := strings.EqualFold(u.Hostname(), "localhost") || net.ParseIP(u.Hostname()).IsLoopback()
		if u.Scheme == "http" && hasLogin && !isLocal && !hasScheme && !isTLSSwitchedOff() {
			return newError(ErrBadRequest, "a token or password is not sent to %[1]s without TLS, "+
				"because it could be read on the network; write https://%[1]s, or allow plain text "+
				"with http://%[1]s or TROUPE_TLS=false", u.Host)
		}
		ctx, cancel := context.WithCancel(context.Background())
		m.urls, m.heard, m.abandon = append(m.urls, u.String()), append(m.heard, ctx), append(m.abandon, cancel)
		m.addresses = append(m.addresses, &addresses{})
	}
	m.leftTurn, m.silentTurn = -1, -1
	return nil
}

// pick returns the route to the current member.
func (m *members) pick() route {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	i := m.turn % len(m.urls)
	return route{m.urls[i], dialPlan{addresses: m.addresses[i]}, m.turn, m.heard[i], m.abandon[i]}
}

// hasLeft reports whether an attempt on this route needs a successor on the current member. Only
// that one gets the keepalives that would reveal its silence to a waiting call.
func (m *members) hasLeft(to route, isWaiting bool) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return to.turn <= m.silentTurn || isWaiting && to.turn <= m.leftTurn
}

// spare returns the route for a session's spare keepalive with this number, counted from 1.
func (m *members) spare(number int) route {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	i := (m.turn + number) % len(m.urls)
	plan := dialPlan{addresses: m.addresses[i], isSpare: true, skip: number / len(m.urls)}
	return route{url: m.urls[i], plan: plan, turn: -1}
}

// count returns the number of known addresses, and at least one for each URL.
func (m *members) count() (total int) {
	for _, each := range m.addresses {
		total += orDefault(len(each.list()), 1)
	}
	return total
}

func (m *members) answered(to route) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.turn == to.turn {
		m.unanswered = time.Time{}
	}
}

// unansweredFor records a cancelled attempt, and returns for how long the member has owed an answer.
func (m *members) unansweredFor(to route, begun time.Time) time.Duration {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.turn != to.turn {
		return 0
	}
	m.unanswered = orDefault(m.unanswered, begun)
	return time.Since(m.unanswered)
}

// failOver moves to the next URL, and returns false if another attempt has done that. The failed
// URL will be tried at its next address. A silent member also loses its watches.
func (m *members) failOver(failed route, isSilent bool) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	i, isCurrent := failed.turn%len(m.urls), m.turn == failed.turn
	if m.count() > 1 && failed.turn > m.leftTurn {
		m.leftTurn = failed.turn
	}
	if isSilent && failed.turn > m.silentTurn {
		m.silentTurn = failed.turn
	}
	if isSilent {
		if failed.abandon(); m.heard[i].Err() != nil {
			m.heard[i], m.abandon[i] = context.WithCancel(context.Background())
		}
	}
	if isCurrent {
		m.turn, m.unanswered = m.turn+1, time.Time{}
		m.addresses[i].advance()
	}
	return isCurrent
}
