package troupe

import (
	"context"
	"testing"
)

func TestEachLookAtAPendingEndCounts(t *testing.T) {
	looks := map[string]func(ctx context.Context, done <-chan struct{}){
		"a stored channel": func(_ context.Context, done <-chan struct{}) { <-done },
		"polls of Done": func(ctx context.Context, _ <-chan struct{}) {
			for {
				select {
				case <-ctx.Done():
					return
				default:
				}
			}
		},
		"polls of Err": func(ctx context.Context, _ <-chan struct{}) {
			for ctx.Err() == nil {
			}
		},
		"a child": func(ctx context.Context, _ <-chan struct{}) {
			child, cancel := context.WithCancel(ctx)
			defer cancel()
			<-child.Done()
		},
	}
	for name, look := range looks {
		ctx := newHandlerContext(context.Background(), nil)
		done := ctx.Done()
		ctx.setPending(true)
		look(ctx, done)
		if !ctx.setPending(false) || ctx.Err() == nil {
			t.Errorf("%s: the end was retracted", name)
		}
		if _, isOpen := <-done; isOpen {
			t.Errorf("%s: Done is not closed", name)
		}
	}
}

func TestAnUnseenEndIsRetracted(t *testing.T) {
	parent, cancel := context.WithCancel(context.Background())
	ctx := newHandlerContext(parent, nil)
	done := ctx.Done()
	if ctx.setPending(true) || ctx.setPending(false) || ctx.Err() != nil {
		t.Fatal("the context has ended, although nothing has looked at it")
	}
	cancel()
	if <-done; ctx.Err() == nil {
		t.Fatal("the context has not ended with its parent")
	}
}
