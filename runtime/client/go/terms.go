package troupe

import (
	"context"

	"troupe.example/troupe/api"
)

// Term is a leader's term, with the value that it has proclaimed.
type Term struct {
	Token   uint64 // It grows from term to term.
	Value   []byte // Empty if the term ended before the server could read it.
	Overrun bool   // Terms before this one may have been missed.
}

// Observe calls handler with an election's current term, and then with each new term or value, also
// across outages. It returns the handler's first error, or the error of ctx.
func (c *Client) Observe(ctx context.Context, name string, handler func(Term) error) error {
	request := api.LocksObserveParams{WaitMs: pollMs}
	for {
		var found api.LocksObserveResult
		err := c.retry(ctx, "the observer of "+name, func() (err error) {
			locks := api.Locks{Caller: c}
			if locks.Component, request.Path, err = c.findLock(ctx, name); err == nil {
				found, err = locks.Observe(idling(ctx, ctx), request)
			}
			return err
		})
		if ctx.Err() != nil {
			return ctx.Err()
		} else if isAny(err, errTimedOut, &Error{Code: "cancelled"}) {
			continue
		} else if err != nil {
			return err
		}
		request.After, request.Version = &found.Token, &found.Version
		if err := handler(Term{found.Token, found.Data, found.Overrun}); err != nil {
			return err
		}
	}
}
