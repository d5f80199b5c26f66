package troupe

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

const (
	unlimitedWaitMs = -1
	// After a request to release, await_revoke returns at once, so the holder polls for the loss.
	lossPoll = 100 * time.Millisecond
	// A lock that is held for less time needs only the calls that acquire and release it.
	watchDelay = 50 * time.Millisecond
)

// LockOptions describe a claim of a lock.
type LockOptions struct {
	Kind   api.LocksWantedLockKind // "exclusive" (the default), "read", "write" or "leader".
	Data   []byte                  // For other clients, such as the address of a leader.
	NoWait bool                    // Fail with ErrBusy instead of waiting.

	// With Permits, the lock is a semaphore of this size, and the claim takes Count of its permits
	// (by default one). Count needs Permits, which excludes Kind.
	Permits, Count int64
}

func (o LockOptions) validate() error {
	switch {
	case o.Permits == 0 && o.Count != 0:
		return newError(ErrBadRequest, "LockOptions.Count needs Permits; set Permits to the semaphore's size")
	case o.Permits != 0 && o.Kind != "":
		return newError(ErrBadRequest, "a semaphore has no Kind; set only one of LockOptions.Kind and Permits")
	}
	return nil
}

// Lock is a held lock, or the term of a leader. It has a session of its own, because closing that
// is the only certain way to withdraw a claim whose outcome is unknown. If every call had
// one attempt and succeeded, the session then serves the client's next lock.
type Lock struct {
	Path  string
	Token uint64 // The fencing token. It grows from holder to holder.

	session    *Session
	locks      api.Locks
	znodes     []string
	hasPermits bool
	isInDoubt  bool // An attempt to acquire the lock may still arrive.
	ctx        context.Context
	cancel     context.CancelFunc
	revoked    chan struct{}
	release    sync.Once
	isReleased atomic.Bool
	outcome    error // Of Release.
}

// Lock waits for a lock, also through outages. A relative name is below the lock recipe's mount.
// Locks are not re-entrant.
//
// ctx limits only the wait, and after an error the caller neither holds the lock nor waits for it.
// Otherwise the caller must call Release, also after a loss.
func (c *Client) Lock(ctx context.Context, name string, options LockOptions) (*Lock, error) {
	if err := options.validate(); err != nil {
		return nil, err
	}
	own, owner := c.newRenewedSession(true), randomID()
	l := &Lock{revoked: make(chan struct{}), hasPermits: options.Permits != 0}
	var last error
	var holding []string
	// A wait with a deadline ends by itself, so it is part of no deadlock.
	if _, hasDeadline := ctx.Deadline(); !hasDeadline && !options.NoWait {
		holding = enclosingZnodes()
	}
	attempt := func() (err error) {
		if l.locks.Component, l.Path, err = c.findLock(ctx, name); err != nil {
			return err
		}
		if l.session, err = own.get(ctx); err != nil {
			return err
		}
		l.locks.Caller = l.session
		claim := api.LocksAcquireParams{Owner: owner, Data: options.Data, Holding: holding,
			Locks: []api.LocksWantedLock{{Path: l.Path, Kind: options.Kind}}}
		if isInterruption(last) {
			claim.WaitMs = pollMs // A long wait would count as a part of the outage.
		} else if !options.NoWait {
			claim.WaitMs = unlimitedWaitMs
		}
		granted, err := l.acquire(ctx, claim, options)
		if err != nil {
			return err
		}
		l.Token, l.znodes = granted[0].Token, granted[0].Nodes
		return nil
	}
	idle := c.idle.take()
	own.last.Store(idle)
	acquire := func() error {
		err := attempt()
		if idle != nil && l.session == idle && isAny(err, ErrSessionExpired, ErrAuthFailed) {
			idle.end(ErrSessionExpired) // The server may have ended it before this call.
			err = attempt()
		}
		idle, last = nil, err
		return err
	}
	var err error
	if options.NoWait {
		err = acquire()
	} else {
		for err = errTimedOut; isAny(err, errTimedOut, &Error{Code: "cancelled"}); {
			err = c.retry(ctx, "the claim of "+name, acquire)
		}
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		own.close()
		return nil, err
	}
	l.ctx, l.cancel = join(detached{ctx}, l.session.Context())
	go l.watch(c)
	return l, nil
}

func (l *Lock) acquire(ctx context.Context, claim api.LocksAcquireParams,
	options LockOptions) (_ []api.LocksHeldLock, err error) {
	caller := &claimCaller{session: l.session}
	defer func() { l.isInDoubt = l.isInDoubt || err != nil || caller.answer.isRepeated }()
	locks := api.Locks{Caller: caller, Component: l.locks.Component}
	if !l.hasPermits {
		granted, err := locks.Acquire(ctx, claim)
		return granted.Locks, err
	}
	granted, err := locks.AcquirePermits(ctx, api.LocksAcquirePermitsParams{Path: l.Path,
		Permits: &options.Permits, Count: orDefault(options.Count, 1), Owner: claim.Owner,
		Data: claim.Data, WaitMs: claim.WaitMs, Holding: claim.Holding})
	return granted.Locks, err
}

// claimCaller keeps the response, which shows whether the call was repeated.
type claimCaller struct {
	session *Session
	answer  *response
}

func (c *claimCaller) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	answer, err := c.session.send(ctx, request{Call: call})
	if err != nil {
		return nil, err
	}
	c.answer = answer
	return answer.body, nil
}

// WithLock holds a lock while work runs. The context of work ends with ctx, or when the lock is
// lost. The result is ErrLockLost after a loss, and else the error of work.
//
// Without a deadline, a lock that work takes in its own goroutine fails with ErrDeadlock if such
// calls wait for each other. The locks of Client.Lock do not count, because any goroutine may
// release them.
func (c *Client) WithLock(ctx context.Context, name string, options LockOptions,
	work func(context.Context, *Lock) error) (err error) {
	l, err := c.Lock(ctx, name, options)
	if err != nil {
		return err
	}
	ctx, cancel := join(ctx, l.ctx)
	defer func() {
		cancel()
		if lost := l.Release(); lost != nil && err != nil {
			err = newError(ErrLockLost, "the lock %s was lost, and the work failed: %w", l.Path, err)
		} else if lost != nil {
			err = lost
		}
	}()
	defer enclose(l.znodes)()
	return work(ctx, l)
}

// Lead stands for an election, and calls lead for one term. It is WithLock with the kind "leader".
func (c *Client) Lead(ctx context.Context, name string, value []byte,
	lead func(context.Context, *Lock) error) error {
	return c.WithLock(ctx, name, LockOptions{Kind: "leader", Data: value}, lead)
}

// Leader returns the value of an election's leader. It fails with ErrNoNode if there is no leader.
func (c *Client) Leader(ctx context.Context, name string) ([]byte, error) {
	component, path, err := c.findLock(ctx, name)
	if err != nil {
		return nil, err
	}
	result, err := api.Locks{Caller: c, Component: component}.Claims(ctx, api.LocksClaimsParams{Path: path})
	if err != nil {
		return nil, err
	}
	for _, claim := range result.Claims {
		if claim.Holds && !claim.Ghost {
			return claim.Data, nil
		}
	}
	return nil, newError(ErrNoNode, "the election %s has no leader", path)
}

// Context ends when the lock is lost or released. A paused process notices that too late, so only
// Guard or Token makes a write safe.
func (l *Lock) Context() context.Context { return l.ctx }

// RevokeRequested is closed when another client asks for the lock.
func (l *Lock) RevokeRequested() <-chan struct{} { return l.revoked }

// Guard returns an operation that fails a transaction with ErrFenced unless the lock is still held.
func (l *Lock) Guard() api.Operation {
	return api.Operation{Op: "guard", Path: l.Path, Token: strconv.FormatUint(l.Token, 10)}
}

// Proclaim replaces the data that other clients see.
func (l *Lock) Proclaim(ctx context.Context, value []byte) error {
	if l.isReleased.Load() {
		return newError(ErrClosed, "the lock %s is released", l.Path)
	}
	return l.locks.Proclaim(ctx, api.LocksProclaimParams{Path: l.Path, Token: l.Token, Value: value})
}

// Release releases the lock, and returns ErrLockLost if the lock was lost before. It takes no
// context, because it must work after a cancellation. In an outage it returns after a few seconds,
// and the lock ends with its session. Further calls return the same result.
func (l *Lock) Release() error {
	l.release.Do(func() {
		wasLost := l.ctx.Err() != nil
		l.isReleased.Store(true)
		l.cancel()
		released, answer, err := l.sendRelease()
		if wasLost || isAny(err, errNotHeld, ErrSessionExpired, ErrAuthFailed) ||
			err == nil && !released && !answer.isRepeated && !l.hasNewLeader() {
			l.outcome = newError(ErrLockLost, "the lock %s with token %d was lost before its "+
				"release; another client may have held it meanwhile", l.Path, l.Token)
		}
		if err != nil {
			l.session.close()
		} else if wasLost || !released || answer.isRepeated || l.isInDoubt {
			go l.session.close()
		} else {
			l.session.client.idle.keep(l.session)
		}
	})
	return l.outcome
}

func (l *Lock) sendRelease() (released bool, answer *response, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	caller := &claimCaller{session: l.session}
	locks := api.Locks{Caller: caller, Component: l.locks.Component}
	if l.hasPermits {
		result, err := locks.ReleasePermits(ctx, api.LocksReleasePermitsParams{Path: l.Path, Token: l.Token})
		return result.Released, caller.answer, err
	}
	result, err := locks.Release(ctx, api.LocksReleaseParams{Path: l.Path, Token: l.Token})
	return result.Released, caller.answer, err
}

// hasNewLeader reports whether a member may have repeated the release to a new leader, which also
// gives `released: false`. Only a write is certain to show that leader's epoch, so it closes the
// session.
func (l *Lock) hasNewLeader() bool {
	l.session.close()
	return l.session.client.transport.seen.hasEpochAfter(l.Token)
}

// watch ends the lock's context when the lock is lost.
func (l *Lock) watch(c *Client) {
	defer l.cancel()
	// A release does not show the loss of one of several permits.
	if len(l.znodes) == 1 && !sleep(l.ctx, watchDelay) {
		return
	}
	if l.hasPermits {
		l.awaitLossOfPermits(c)
	} else {
		l.awaitLoss()
	}
}

// Permits cannot be revoked, but an operator can delete their znodes.
func (l *Lock) awaitLossOfPermits(c *Client) {
	for c.awaitDeletion(l.ctx, l.znodes) != nil {
		if !sleep(l.ctx, time.Second) {
			return
		}
	}
}

func (l *Lock) awaitLoss() {
	for isRevoked := false; ; {
		_, err := l.locks.AwaitRevoke(l.ctx,
			api.LocksAwaitRevokeParams{Path: l.Path, Token: l.Token, WaitMs: maxWaitMs})
		if err == nil && !isRevoked {
			isRevoked = true
			close(l.revoked)
		}
		if errors.Is(err, errNotHeld) || !sleep(l.ctx, lossPoll) {
			return
		}
	}
}
