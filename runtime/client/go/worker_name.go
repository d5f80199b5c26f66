package troupe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"

	"troupe.example/troupe/api"
)

var validNamePrefix = regexp.MustCompile(`^[A-Za-z0-9_-]{1,40}$`)

func uniqueWorkerName(prefix string) string {
	return fmt.Sprintf("%s-%d-%.6s", prefix, os.Getpid(), randomID())
}

// claimName makes the first registration. A team owns only the names that begin with its own, so
// that is the second choice.
func (w *worker) claimName(ctx context.Context, tasks api.Tasks) error {
	err := w.registerSettings(ctx, tasks)
	if w.options.NamePrefix != "" || !errors.Is(err, ErrNoAuth) {
		return err
	}
	caller, identityErr := api.Server{Caller: tasks.Caller}.Identity(ctx)
	if identityErr != nil {
		return identityErr
	}
	for _, identity := range caller.Identities {
		if identity.Scheme == "user" && validNamePrefix.MatchString(identity.ID) {
			w.name = uniqueWorkerName(identity.ID)
			err = w.registerSettings(ctx, tasks)
			break
		}
	}
	var refusal *Error
	if errors.Is(err, ErrNoAuth) && errors.As(err, &refusal) {
		advised := *refusal
		advised.Detail += ", or set a NamePrefix that the user owns"
		return &advised
	}
	return err
}

// registerSettings lets the server check the settings, which it does more strictly than for a record.
// They lack the features, so the worker takes no task yet.
func (w *worker) registerSettings(ctx context.Context, tasks api.Tasks) error {
	var resources []api.TasksAmount
	for name, amount := range w.options.Resources {
		resources = append(resources, api.TasksAmount{Name: name, Amount: api.Ptr(amount)})
	}
	return tasks.Register(ctx, api.TasksRegisterParams{Worker: w.name, Draining: api.Ptr(true),
		Slots: api.Ptr(int64(w.options.Slots)), Labels: w.options.Labels, Jobs: w.options.Jobs,
		Resources: resources})
}
