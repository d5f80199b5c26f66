package troupe

import (
	"context"
	"errors"
	"net/url"

	"troupe.example/troupe/api"
)

// invoke passes a call of the package api to send. It names the calling task, because a run that the
// task starts in its own job would otherwise wait for it.
func invoke(ctx context.Context, call api.Call, send func(request) (*response, error)) ([]byte, error) {
	job, assignment := ownTask(ctx)
	answer, err := send(request{Call: call, task: url.PathEscape(orDefault(assignment, job))})
	if err != nil {
		return nil, err
	}
	return answer.body, nil
}

// sessionless is an api.Caller whose calls have their whole timeout, also if the session is lost.
type sessionless struct{ client *Client }

func (s sessionless) Invoke(parent context.Context, call api.Call) ([]byte, error) {
	c := s.client
	ctx, cancel := join(parent, c.ctx)
	defer cancel()
	body, err := invoke(ctx, call, func(r request) (*response, error) { return c.transport.send(ctx, r) })
	if err != nil && c.ctx.Err() != nil && !errors.Is(err, ErrOutcomeUnknown) {
		return nil, ErrClosed
	}
	return body, err
}

// repeatable is an api.Caller for calls that are safe to repeat, so the server need not keep their
// results. It uses the client's session, whose keepalives reveal a silent member to a waiting call.
type repeatable struct{ client *Client }

func (r repeatable) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	s, err := r.client.shared.get(ctx)
	if err != nil {
		return nil, err
	}
	return invoke(ctx, call, func(each request) (*response, error) {
		each.idempotent = true
		return s.send(ctx, each)
	})
}
