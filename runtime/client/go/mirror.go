package troupe

import (
	"context"
	"errors"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"

	"troupe.example/troupe/api"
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
		update, err := m.nextUpdate(m.znodes, true)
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
	return m.znodes.commit(update, *m.watch.after)
}

// nextUpdate waits for a transaction. The update is nil if the subtree must be read again.
func (m *Mirror) nextUpdate(znodes subtree, isExact bool) (subtreeUpdate, error) {
	events, err := m.watch.nextTransaction()
	if errors.Is(err, ErrOverrun) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return znodes.stage(m.root, events, isExact), nil
}

// read returns the update that leads to the subtree's state at the watch's position.
func (m *Mirror) read() (subtreeUpdate, error) {
	for {
		if err := m.openWatch(nil); err != nil {
			return nil, err
		}
		znodes, vanished, err := m.walk()
		if err != nil {
			return nil, err
		}
		newest, isKnown, err := m.newestChange(znodes, vanished)
		if err != nil {
			return nil, err
		} else if !isKnown {
			continue
		}
		isCurrent, err := m.catchUp(znodes, newest)
		if err != nil && !errors.Is(err, ErrOverrun) {
			return nil, err
		} else if !isCurrent {
			continue
		}
		update := subtreeUpdate{}
		for path := range m.znodes {
			update[path] = nil
		}
		for path, znode := range znodes {
			update[path] = api.Ptr(znode)
		}
		return update, nil
	}
}

// walk reads one znode after another. It also returns those that were deleted meanwhile.
func (m *Mirror) walk() (znodes subtree, vanished map[string]bool, _ error) {
	znodes, vanished = subtree{}, map[string]bool{}
	for unread := []string{m.root}; len(unread) > 0; {
		path := unread[len(unread)-1]
		unread = unread[:len(unread)-1]
		znode, names, err := m.readZnode(path)
		if err == nil {
			znodes[path] = znode
			for _, name := range names {
				unread = append(unread, strings.TrimSuffix(path, "/")+"/"+name)
			}
		} else if errors.Is(err, ErrNoNode) {
			vanished[path] = true
		} else if !errors.Is(err, ErrNoAuth) || path == m.root {
			return nil, nil, err
		}
	}
	delete(vanished, m.root)
	return znodes, vanished, nil
}

// readZnode reads the stat last, so that it reveals any change of the data or the children.
func (m *Mirror) readZnode(path string) (znode MirroredZnode, names []string, err error) {
	read, err := m.client.Get(m.ctx, path)
	for after := ""; err == nil; {
		var page struct {
			Children []string `json:"children"`
			Next     string   `json:"next"`
			Stat     api.Stat `json:"stat"`
		}
		query := "?children&after=" + strings.ReplaceAll(url.QueryEscape(after), "+", "%20")
		_, err = m.client.read(m.ctx, path, query, &page)
		if names, after = append(names, page.Children...), page.Next; after == "" {
			return MirroredZnode{read.Data, page.Stat}, names, err
		}
	}
	return znode, nil, err
}

// newestChange returns a zxid that covers all that a walk has seen, unless it must start again.
func (m *Mirror) newestChange(znodes subtree,
	vanished map[string]bool) (newest uint64, isKnown bool, _ error) {
	note := func(stat api.Stat) {
		for _, text := range []string{stat.Mzxid, stat.Pzxid} {
			if zxid, err := strconv.ParseUint(text, 10, 64); err == nil && zxid > newest {
				newest = zxid
			}
		}
	}
	for _, znode := range znodes {
		note(znode.Stat)
	}
	for len(vanished) > 0 { // The stream may hide a deletion, but the parent's pzxid covers it.
		if vanished[m.root] {
			return 0, false, nil
		}
		parents := map[string]bool{}
		for child := range vanished {
			parents[path.Dir(child)] = true
		}
		vanished = map[string]bool{}
		for parent := range parents {
			if stat, err := m.client.Stat(m.ctx, parent); err == nil {
				note(stat)
			} else if errors.Is(err, ErrNoNode) {
				vanished[parent] = true
			} else if errors.Is(err, ErrNoAuth) {
				return 0, false, nil
			} else {
				return 0, false, err
			}
		}
	}
	return newest, true, nil
}

// catchUp replays the changes since the start of a walk, up to the newest one that it has seen.
func (m *Mirror) catchUp(znodes subtree, newest uint64) (isCurrent bool, _ error) {
	if *m.watch.after < newest {
		if err := m.openWatch(m.watch.after); err != nil { // The old stream may hold stale keepalives.
			return false, err
		}
	}
	// A hidden znode's change never arrives. A silent stream has sent all the others.
	for *m.watch.after < newest && !m.watch.isSilent {
		update, err := m.nextUpdate(znodes, false)
		if update == nil {
			return false, err
		}
		znodes.commit(update, 0)
	}
	return true, nil
}

// openWatch ends the old watch last, because the server keeps the changes of a watched subtree.
func (m *Mirror) openWatch(after *uint64) error {
	watch, err := m.client.Watch(m.ctx, m.root, WatchOptions{Recursive: true, After: after})
	if err != nil {
		return err
	}
	if m.watch != nil {
		m.watch.Close()
	}
	m.watch = watch
	return nil
}
