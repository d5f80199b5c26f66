package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe.example/troupe"
)

func (c *command) nest(stopped context.Context, client *troupe.Client) error {
	options, other := troupe.LockOptions{Permits: c.Permits}, make(chan error, 1)
	takeInner := func(ctx context.Context) error {
		if c.TimeoutMs != 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, c.TimeoutMs*time.Millisecond)
			defer cancel()
		}
		err := client.WithLock(ctx, c.Inner, options, func(context.Context, *troupe.Lock) error { return nil })
		if errors.Is(err, context.DeadlineExceeded) {
			return &troupe.Error{Code: "timed_out"}
		}
		return err
	}
	err := client.WithLock(context.Background(), c.Path, options, func(ctx context.Context, lock *troupe.Lock) error {
		c.emit("held", fields{"token": fmt.Sprint(lock.Token)})
		if c.Apart {
			go func() { other <- takeInner(context.Background()) }()
		}
		if <-stopped.Done(); c.Apart {
			return nil
		}
		return takeInner(ctx)
	})
	if err == nil && c.Apart {
		return <-other
	}
	return err
}

func callInHandler(ctx context.Context, client *troupe.Client, name string) error {
	return client.WithLock(ctx, name, troupe.LockOptions{}, func(ctx context.Context, _ *troupe.Lock) error {
		if _, err := client.Queue(name+"-inner").Put(ctx, []byte("inner")); err != nil {
			return err
		}
		_, err := client.Job(name).Start(ctx, []byte("inner"), troupe.StartOptions{Key: "inner"})
		return err
	})
}
