package troupe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"troupe.example/troupe/api"
)

const maxSilence = 10 * time.Second // The server sends a comment this often.

// Event is a change of a znode.
type Event struct {
	// Type is created, data_changed, acl_changed or deleted, or skipped for a subtree that the
	// caller may not see.
	Type string    `json:"type"`
	Path string    `json:"path"`
	Zxid uint64    `json:"zxid"`
	Data []byte    `json:"data"`
	Stat *api.Stat `json:"stat"` // nil after a deletion.
}

// WatchOptions select the changes of a watch.
type WatchOptions struct {
	Recursive bool    // Includes the descendants.
	After     *uint64 // Starts after this zxid, such as that of a read, instead of now.
}

// Watch delivers every change once and in order, and resumes on any member.
type Watch struct {
	client  *Client
	ctx     context.Context
	cancel  context.CancelFunc
	subject string
	target  string
	after   *uint64            // The newest transaction whose events were all received.
	events  []Event            // Received, and not yet returned.
	stream  *bufio.Reader      // nil between two connections.
	hangUp  context.CancelFunc // Closes the stream.
	login   string             // The Authorization header of the stream.
	onBreak func()             // Runs when the stream fails. May be nil.
}

// String omits the credentials, which fmt would otherwise print.
func (w *Watch) String() string { return w.subject }

// Watch returns when the watch is set. The watch lasts until ctx ends or Close is called.
func (c *Client) Watch(ctx context.Context, path string, options WatchOptions) (*Watch, error) {
	return c.watch(ctx, path, fmt.Sprintf("?recursive=%t", options.Recursive), options.After)
}

func (c *Client) watch(ctx context.Context, path, query string, after *uint64) (*Watch, error) {
	target, err := znodeTarget("/v1/watch", path)
	if err != nil {
		return nil, err
	}
	w := &Watch{client: c, subject: "the watch of " + path, target: target + query}
	if after != nil {
		w.after = api.Ptr(*after)
	}
	w.ctx, w.cancel = join(ctx, c.ctx)
	limit, cancel := context.WithTimeout(w.ctx, c.transport.timeout)
	defer cancel()
	if err := c.retry(limit, w.subject, w.receive); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Next waits for the next change, also through an outage. Only one goroutine may call it. After
// ErrOverrun, read the znodes again and start a new watch.
func (w *Watch) Next() (Event, error) {
	for len(w.events) == 0 && w.ended() == nil {
		if err := w.client.retry(w.ctx, w.subject, w.receive); err != nil && w.ended() == nil {
			return Event{}, err
		}
	}
	if err := w.ended(); err != nil {
		return Event{}, err
	}
	event := w.events[0]
	w.events = w.events[1:]
	return event, nil
}

// Close ends the watch, and makes Next return context.Canceled. Any goroutine may call it.
func (w *Watch) Close() { w.cancel() }

// nextTransaction serves a mirror, in place of Next. It may return no events.
func (w *Watch) nextTransaction() ([]Event, error) {
	w.events = nil
	err := w.client.retry(w.ctx, w.subject, w.receive)
	return w.events, err
}

func (w *Watch) ended() error {
	if w.client.ctx.Err() != nil {
		return ErrClosed
	}
	return w.ctx.Err()
}

// receive waits for one transaction. After an error, the next call resumes the watch.
func (w *Watch) receive() (err error) {
	defer func() {
		if err != nil {
			w.hangUp()
			if w.onBreak != nil {
				w.onBreak()
			}
			if w.stream = nil; w.ended() != nil {
				err = w.ended()
			}
		}
	}()
	if w.stream == nil {
		call := api.Call{Method: http.MethodGet, Target: w.target}
		if w.after != nil {
			call.Target += fmt.Sprint("&after=", *w.after)
		}
		var ctx context.Context
		ctx, w.hangUp = context.WithCancel(w.ctx)
		t := &w.client.transport
		answer, err := t.send(ctx, request{Call: call, silence: maxSilence + t.timeout})
		if err != nil {
			return err
		}
		w.stream, w.login = bufio.NewReader(answer.stream), answer.login
	}
	events, zxid, err := readTransaction(w.stream)
	if err == nil {
		w.events, w.after = events, &zxid
	} else if errors.Is(err, ErrAuthFailed) && w.client.transport.login.renew(w.login) {
		return newError(ErrUnavailable, "the token file has a new token")
	}
	return err
}

// awaitDeletion returns nil once one of these siblings is gone.
func (c *Client) awaitDeletion(ctx context.Context, paths []string) error {
	top, hasSeveral := paths[0], len(paths) > 1
	if hasSeveral {
		top = path.Dir(top)
	}
	watch, err := c.Watch(ctx, top, WatchOptions{Recursive: hasSeveral})
	if err != nil {
		return err
	}
	defer watch.Close()
	isWanted := map[string]bool{}
	for _, znode := range paths {
		isWanted[znode] = true
		if _, err := c.Stat(ctx, znode); errors.Is(err, ErrNoNode) {
			return nil
		} else if err != nil {
			return err
		}
	}
	for {
		if event, err := watch.Next(); err != nil || event.Type == "deleted" && isWanted[event.Path] {
			return err
		}
	}
}

// readTransaction reads server-sent events up to the next one with an id. It returns only whole
// transactions, because the server repeats an interrupted one.
func readTransaction(stream *bufio.Reader) (events []Event, zxid uint64, err error) {
	for fields := map[string]string{}; ; {
		line, err := stream.ReadString('\n')
		if err != nil {
			return nil, 0, newError(ErrUnavailable, "the stream of changes has ended: %v", err)
		}
		if line = strings.TrimRight(line, "\r\n"); line != "" {
			name, value, _ := strings.Cut(line, ":")
			fields[name] = strings.TrimSpace(value)
			continue
		}
		kind, data := fields["event"], []byte(fields["data"])
		if kind == "error" {
			return nil, 0, problemFrom(data, http.StatusOK)
		}
		if len(data) > 0 && (kind == "" || kind == "skipped") {
			var event Event
			if err := api.Unmarshal(data, &event); err != nil {
				return nil, 0, fmt.Errorf("troupe: a watch has sent an invalid event: %w", err)
			}
			event.Type = orDefault(kind, event.Type)
			events = append(events, event)
		}
		if id, isLast := fields["id"]; isLast {
			if zxid, err = strconv.ParseUint(id, 10, 64); err != nil {
				return nil, 0, fmt.Errorf("troupe: a watch has sent an invalid id: %w", err)
			}
			for i := range events {
				events[i].Zxid = orDefault(events[i].Zxid, zxid) // `skipped` has none.
			}
			return events, zxid, nil
		}
		fields = map[string]string{}
	}
}
