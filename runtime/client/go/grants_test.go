package troupe

import (
	"context"
	"net/http/httptrace"
	"testing"

	"troupe.example/troupe/api"
)

func TestGrantsFailAfterTheDeadline(t *testing.T) {
	ctx, client := connect(t)
	// late moves the deadline of the client's session into the past when a response arrives.
	late := func() context.Context {
		s := must(client.Session(ctx))
		return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: func() {
			s.mutex.Lock()
			defer s.mutex.Unlock()
			s.confirmed = s.confirmed.Add(-s.Timeout)
		}})
	}
	locks, queues := api.Locks{Caller: client, Component: "locks"}, api.Queues{Caller: client, Component: "queues"}
	must(client.Queue("mail").Put(ctx, []byte("only")))

	expect(t, errorOf(locks.Acquire(late(), api.LocksAcquireParams{
		Locks: []api.LocksWantedLock{{Path: "/troupe/locks/a"}}})), ErrSessionExpired)
	expect(t, errorOf(queues.Take(late(),
		api.QueuesTakeParams{Queue: "mail", ReleaseWithSession: api.Ptr(true)})), ErrSessionExpired)
}

func TestResultsThatOutlastTheSessionAreNoGrants(t *testing.T) {
	for _, method := range []string{"queues/put", "queues/take", "sync/acquire"} {
		equal(t, isGrant(api.Call{Target: "/v1/recipes/" + method, Body: []byte("{}")}), false)
	}
}
