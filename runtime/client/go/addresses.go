package troupe

import (
	"context"
	"net"
	"sync"
	"time"
)

// addresses are the IP addresses behind one URL, in the order in which new connections try them.
type addresses struct {
	mutex sync.Mutex
	known []string // From the last successful lookup. The first one is in use.
}

// dialPlan reaches dial through a request's context, as a value with the key dialPlan{}.
type dialPlan struct {
	addresses *addresses
	timeout   time.Duration
	isSpare   bool // The connection changes no order, and repeats no lookup.
	skip      int  // It starts so many addresses further on.
}

// dial looks up the name, and connects to the first address that accepts. net/http keeps using the
// name for TLS and the Host header.
func dial(ctx context.Context, network, target string) (net.Conn, error) {
	plan := ctx.Value(dialPlan{}).(dialPlan)
	host, port, err := net.SplitHostPort(target)
	if err == nil && (!plan.isSpare || len(plan.addresses.list()) == 0) {
		err = plan.addresses.lookUp(ctx, host, plan.timeout)
	}
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(plan.timeout)
	order := rotated(plan.addresses.list(), plan.skip)
	for i, address := range order {
		dialer := net.Dialer{Deadline: deadline}
		if i < len(order)-1 { // A silent address leaves half of the time to the others.
			dialer.Deadline = deadline.Add(-time.Until(deadline) / 2)
		}
		var connection net.Conn
		if connection, err = dialer.DialContext(ctx, network, net.JoinHostPort(address, port)); err == nil {
			if i > 0 && !plan.isSpare {
				plan.addresses.update(func([]string) []string { return rotated(order, i) })
			}
			return connection, nil
		}
	}
	return nil, err
}

// lookUp keeps the last addresses while the name server fails.
func (a *addresses) lookUp(ctx context.Context, host string, timeout time.Duration) error {
	hasFallback := len(a.list()) > 0
	if hasFallback {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout/3)
		defer cancel()
	}
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	if err == nil && len(found) == 0 {
		err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	if err == nil {
		a.update(func(known []string) []string { return merged(known, found) })
	} else if !hasFallback {
		return err
	}
	return nil
}

// advance makes the address in use the last to try.
func (a *addresses) advance() {
	a.update(func(known []string) []string { return rotated(known, 1) })
}

func (a *addresses) list() []string {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return a.known
}

func (a *addresses) update(change func(known []string) []string) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.known = change(a.known)
}

// merged returns the found addresses. Those that were known come first, in their order.
func merged(known, found []string) (result []string) {
	isMissing := map[string]bool{}
	for _, address := range found {
		isMissing[address] = true
	}
	for _, list := range [][]string{known, found} {
		for _, address := range list {
			if isMissing[address] {
				result, isMissing[address] = append(result, address), false
			}
		}
	}
	return result
}

func rotated(items []string, steps int) []string {
	result := make([]string, len(items))
	for i := range items {
		result[i] = items[(i+steps)%len(items)]
	}
	return result
}
