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
	Component string // If it is empty, the server finds the component.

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
	session  *Session // That of the last call of register.
	token    uint64   // Identifies the last registration.
	replaced bool     // Another registration has the id.
	err      error
}

// Register adds or replaces an instance. ctx limits only this call. The instance lasts until
// Deregister or the client's Close, and is registered again after an outage of any length. If
// another registration replaces it, it returns when that one ends.
func (s *Service) Register(ctx context.Context, instance Instance) (*Registration, error) {
	if instance.TTLMs != nil {
		return nil, newError(ErrBadRequest, "an instance with a TTL needs no session; use api.Services")
	}
	if instance.IntervalMs != nil && instance.Check == "" {
		return nil, newError(ErrBadRequest, `Instance.IntervalMs needs a Check, such as "tcp"`)
	}
	if instance.Service != "" && instance.Service != s.Name {
		return nil, newError(ErrBadRequest, "the handle of the service %s cannot register an instance of %s; "+
			"omit Instance.Service", s.Name, instance.Service)
	}
	instance.Service = s.Name
	r := &Registration{own: s.client.newRenewedSession(false), instance: instance,
		services: api.Services{Component: s.Component}, done: make(chan struct{})}
	if err := r.register(ctx, instance); err != nil {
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

func (r *Registration) register(ctx context.Context, instance Instance) error {
	session, err := r.own.get(ctx)
	if err != nil {
		return err
	}
	r.services.Caller = session
	result, err := r.services.Register(ctx, instance)
	if err == nil {
		r.instance.ID, r.token, r.session = result.ID, result.Token, session
	}
	return err
}

func (r *Registration) keep(ctx context.Context) {
	defer close(r.done)
	defer r.own.close()
	logf, lastProblem := r.own.client.options.Logf, ""
	subject := r.subject()
	for sleep(ctx, shorter(time.Second, r.session.Timeout/4)) {
		err := r.check(ctx)
		if isAny(err, ErrAuthFailed, ErrNoNode) {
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

func (r *Registration) subject() string {
	return fmt.Sprintf("the instance %s of the service %s", r.ID, r.instance.Service)
}

// check resumes a registration that is gone. ErrNoNode means that the instance was deregistered.
func (r *Registration) check(ctx context.Context) error {
	if r.session.Err() != nil {
		return r.resume(ctx)
	}
	current, err := r.services.Get(ctx, api.ServicesGetParams{Service: r.instance.Service, ID: r.ID})
	if errors.Is(err, ErrNoNode) {
		err = r.session.confirm(ctx)
	} else if err == nil && (current.Token == 0 || current.Token == r.token) {
		r.instance.Weight = &current.Weight
		return nil
	}
	if err != nil {
		return err
	}
	return r.resume(ctx)
}

func (r *Registration) resume(ctx context.Context) error {
	resumed, last := r.instance, r.token
	resumed.Resumes = &last
	if err := r.register(ctx, resumed); err != nil {
		return err
	}
	if r.token == last && !r.replaced {
		r.own.client.options.Logf(
			"troupe: another registration has replaced %s, which returns when that one ends", r.subject())
	}
	r.replaced = r.token == last
	return nil
}
