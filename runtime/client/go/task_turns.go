package troupe

import (
	"context"
	"sync"
	"time"
)

const maxTurnWait = 30 * time.Second

// taskTurns keeps a worker from executing two attempts of one task at a time.
type taskTurns struct {
	mutex   sync.Mutex
	holders map[string]*Task
}

// acquire waits for the earlier attempt until ctx ends, or replaces it after maxTurnWait.
func (turns *taskTurns) acquire(ctx context.Context, t *Task) {
	for start := time.Now(); time.Since(start) < maxTurnWait; {
		if turns.take(t, false) || !sleep(ctx, checkInterval) {
			return
		}
	}
	t.worker.client.options.Logf("troupe: task %s starts beside its earlier attempt, which has not stopped "+
		"in %v; make the handler return when its context ends", t.Name, maxTurnWait)
	turns.take(t, true)
}

func (turns *taskTurns) take(t *Task, replaces bool) bool {
	turns.mutex.Lock()
	defer turns.mutex.Unlock()
	if replaces || turns.holders[t.Name] == nil {
		turns.holders[t.Name] = t
	}
	return turns.holders[t.Name] == t
}

func (turns *taskTurns) release(t *Task) {
	turns.mutex.Lock()
	defer turns.mutex.Unlock()
	if turns.holders[t.Name] == t {
		delete(turns.holders, t.Name)
	}
}
