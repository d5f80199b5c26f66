package troupe

import (
	"context"
	"io"
	"net"
	"net/url"
	"strings"
	"time"
)

const (
	portProbe       = "srvr / \r\n\r\n" // A four-letter word for ZooKeeper, and invalid in the other protocols.
	probeReplyBytes = 128
	probeTimeout    = time.Second
	localEnsemble   = "; a local ensemble, such as the demo, is at 127.0.0.1:2171,127.0.0.1:2172,127.0.0.1:2173"
)

// addressHint returns the advice for a client that no member has answered.
func addressHint(server string) string {
	hint := "; check that the server runs, that this is its gateway.http port (not ZooKeeper's), " +
		"and whether that needs https://"
	if server == "http://127.0.0.1:2180" || server == "http://localhost:2180" {
		hint += localEnsemble
	}
	return hint
}

// checkPorts returns an error if the port of every server answers in another protocol.
func checkPorts(ctx context.Context, servers []string) (failure error) {
	for _, server := range servers {
		u, _ := url.Parse(server) // members.configure has validated it.
		kind := portKind(ctx, u)
		if kind == "" {
			return nil
		}
		advice := net.JoinHostPort(u.Hostname(), "2180")
		if u.Hostname() == "127.0.0.1" || u.Hostname() == "localhost" {
			advice += localEnsemble
		}
		if failure == nil {
			wrong := newError(ErrUnavailable, "wrong address: %s is a %s port; use the gateway.http port, "+
				"by default http://%s", server, kind, advice)
			wrong.isWrongAddress, failure = true, wrong
		}
	}
	return failure
}

// portKind returns "" for a port that just closes the connection: the server may be overloaded, or
// start behind a proxy.
func portKind(ctx context.Context, u *url.URL) string {
	if u.Scheme != "http" {
		return ""
	}
	dialer := net.Dialer{Deadline: time.Now().Add(probeTimeout)}
	connection, err := dialer.DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return ""
	}
	defer connection.Close()
	_ = connection.SetDeadline(dialer.Deadline)
	_, _ = io.WriteString(connection, portProbe)
	reply, _ := io.ReadAll(io.LimitReader(connection, probeReplyBytes))
	for _, start := range []string{"Zookeeper", "This ZooKeeper", "srvr is not"} {
		if strings.HasPrefix(string(reply), start) {
			return "ZooKeeper"
		}
	}
	if strings.Contains(string(reply), "Cap'n Proto") {
		return "native"
	}
	return ""
}
