package troupe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe.example/troupe/api"
)

// Instance describes an instance of a service. Address and Port are required.
type Instance = api.ServicesRegisterParams

// Service is a service of the discovery recipe. api.Services lists, picks and drains instances.
type Service struct {
	Name      string
	Component string // If it is empty, the client finds the component.

	client *Client
}

// Service returns a service. The first registration creates it.
func (c *Client) Service(name string) *Service { return &Service{name, "", c} }

// Registration keeps an instance registered, in a session of its own.
type Registration struct {
	ID string

	own      *renewedSession
	services api.Services
	cancel   context.CancelFunc
	done     chan struct{}

	// Until done is closed, only the goroutine of keep uses the following fields.
	instance Instance // With the last known weight.
	session  *Session // The owner of the instance's znode.
	token    uint64   // Identifies the last registration.
	err      error
}

// Register adds or replaces an instance. ctx limits only this call. The instance lasts until
// Deregister or the client's Close, and is registered again after an outage of any length.
func (s *Service) Register(ctx context.Context, instance Instance) (*Registration, error) {
	if instance.TTLMs != nil {
		return nil, newError(ErrBadRequest, "an instance with a TTL needs no session; use api.Services")
	}
	instance.Service = s.Name
	r := &Registration{own: s.client.newRenewedSession(false), instance: instance,
		services: api.Services{Component: s.Component}, done: make(chan struct{})}
	if err := r.register(ctx); err != nil {
		r.own.close()
		return nil, err
	}
	r.ID = r.instance.ID
	ctx, r.cancel = context.WithCancel(s.client.ctx)
	go r.keep(ctx)
	return r, nil
}

// Done is closed when the instance is no longer kept registered.
func (r *Registration) Done() <-chan struct{} { return r.done }

// Deregister removes the instance. It returns ErrNoNode if another client has done so, or
// ErrAuthFailed if a revoked login has ended the registration. In an outage it returns after a few
// seconds, and the instance ends with its session.
func (r *Registration) Deregister() error {
	r.cancel()
	<-r.done
	return r.err
}

func (r *Registration) register(ctx context.Context) error {
	session, err := r.own.get(ctx)
	if err != nil {
		return err
	}
	r.services.Caller = session
	result, err := r.services.Register(ctx, r.instance)
	if err == nil {
		r.instance.ID, r.token, r.session = result.ID, result.Token, session
	}
	return err
}

func (r *Registration) keep(ctx context.Context) {
	defer close(r.done)
	defer r.own.close()
	logf, lastProblem := r.own.client.options.Logf, ""
	subject := fmt.Sprintf("the instance %s of the service %s", r.ID, r.instance.Service)
	for sleep(ctx, shorter(time.Second, r.session.Timeout/4)) {
		err := r.check(ctx)
		if errors.Is(err, ErrAuthFailed) || errors.Is(err, ErrNoNode) && r.session.Err() == nil {
			r.err = err
			logf("troupe: %s will not be registered again: %v", subject, err)
			return
		}
		problem := &Error{}
		if errors.As(err, &problem) && problem.Code != lastProblem && ctx.Err() == nil {
			logf("troupe: cannot check %s, and will keep trying: %v", subject, err)
		}
		lastProblem = problem.Code
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	// The token protects a later registration of the id. After an error, the session's end suffices.
	_, _ = r.services.Deregister(ctx,
		api.ServicesDeregisterParams{Service: r.instance.Service, ID: r.ID, Token: &r.token})
}

// check reads the instance, because only then can it tell an instance that an operator has
// deregistered from one that has disappeared with its session.
func (r *Registration) check(ctx context.Context) error {
	if r.session.Err() != nil {
		return r.register(ctx)
	}
	current, err := r.services.Get(ctx, api.ServicesGetParams{Service: r.instance.Service, ID: r.ID})
	if err == nil {
		r.instance.Weight = &current.Weight
	} else if errors.Is(err, ErrNoNode) {
		if lost := r.session.confirm(ctx); lost != nil {
			return lost
		}
	}
	return err
}
