package troupe

import (
	"context"
	"errors"
	"sync"
)

// Mirror is a copy of a subtree in memory. It always shows a state that the subtree has had, and
// keeps the last one during an outage. Goroutines may share it.
type Mirror struct {
	client   *Client
	root     string
	onChange func([]Event)
	ctx      context.Context
	cancel   context.CancelFunc
	done     chan struct{}
	watch    *Watch // Only the goroutine that updates the mirror uses it.

	mutex   sync.RWMutex
	znodes  subtree
	isStale bool
	failure error // The error that has ended the updates.
}

// Mirror reads a subtree, and keeps the copy current until ctx ends or Close is called.
//
// Unless it is nil, onChange gets the differences: those of the first read, of each transaction, and
// of each new read. The copy has them by then, and waits for the function.
func (c *Client) Mirror(ctx context.Context, path string, onChange func([]Event)) (*Mirror, error) {
	m := &Mirror{client: c, root: path, onChange: onChange, done: make(chan struct{}), znodes: subtree{}}
	m.ctx, m.cancel = join(ctx, c.ctx)
	update, err := m.read()
	if err != nil {
		m.Close()
		return nil, err
	}
	go m.follow(m.publish(update))
	return m, nil
}

// Get returns a znode by its whole path. It fails with ErrNoNode, or with Err.
func (m *Mirror) Get(path string) (MirroredZnode, error) {
	if err := m.Err(); err != nil {
		return MirroredZnode{}, err
	}
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	znode, ok := m.znodes[path]
	if !ok {
		return znode, newError(ErrNoNode, "%v has no znode %s", m, path)
	}
	return znode, nil
}

// Snapshot returns all znodes by path, as they were after one transaction. It fails with Err.
func (m *Mirror) Snapshot() (map[string]MirroredZnode, error) {
	if err := m.Err(); err != nil {
		return nil, err
	}
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	znodes := make(map[string]MirroredZnode, len(m.znodes))
	for path, znode := range m.znodes {
		znodes[path] = znode
	}
	return znodes, nil
}

// Stale reports whether the copy gets no updates: during an outage or a new read, and after its end.
func (m *Mirror) Stale() bool {
	hasEnded := m.Err() != nil
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return hasEnded || m.isStale
}

// Close ends the updates. It does not wait for a running onChange; Done does.
func (m *Mirror) Close() { m.cancel() }

// Done is closed when the updates have ended.
func (m *Mirror) Done() <-chan struct{} { return m.done }

// Err returns the error that has ended the updates, or nil. After Close, it is context.Canceled.
func (m *Mirror) Err() error {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	if m.failure != nil {
		return m.failure
	} else if m.client.ctx.Err() != nil {
		return ErrClosed
	}
	return m.ctx.Err()
}

// String omits the contents.
func (m *Mirror) String() string { return "the mirror of " + m.root }

func (m *Mirror) follow(events []Event) {
	defer close(m.done)
	defer m.cancel()
	for m.ctx.Err() == nil {
		if len(events) > 0 && m.onChange != nil {
			_ = m.client.protect(func() error { m.onChange(events); return nil }) // It logs a panic.
		}
		update, err := m.nextUpdate()
		if update == nil && err == nil {
			err = m.client.retry(m.ctx, m.String(), func() (err error) {
				update, err = m.read()
				return err
			})
		}
		if err == nil {
			events = m.publish(update)
		} else if m.ctx.Err() == nil {
			m.client.options.Logf("troupe: %v has ended, and its reads now fail: %v", m, err)
			m.mutex.Lock()
			defer m.mutex.Unlock()
			m.failure = err
			return
		}
	}
}

func (m *Mirror) publish(update subtreeUpdate) []Event {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.isStale = false
	return m.znodes.commit(update, *m.watch.after)
}

func (m *Mirror) markStale() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.isStale = true
}

// nextUpdate waits for a transaction. The update is nil if the subtree must be read again.
func (m *Mirror) nextUpdate() (subtreeUpdate, error) {
	events, err := m.watch.nextTransaction()
	if errors.Is(err, ErrOverrun) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return m.znodes.stage(m.root, events), nil
}

// read starts a new watch, and returns the update that leads to its contents.
func (m *Mirror) read() (subtreeUpdate, error) {
	m.markStale()
	if m.watch != nil {
		m.watch.Close()
	}
	watch, err := m.client.watch(m.ctx, m.root, "?recursive&contents", nil)
	if err != nil {
		return nil, err
	}
	m.watch, watch.onBreak = watch, m.markStale
	update := subtreeUpdate{}
	for path := range m.znodes {
		update[path] = nil
	}
	for _, event := range watch.events {
		if event.Stat != nil {
			update[event.Path] = &MirroredZnode{event.Data, *event.Stat}
		} else if event.Path == m.root {
			return nil, newError(ErrNoAuth, "the ACL of %s does not let this client read it", m.root)
		}
	}
	return update, nil
}
