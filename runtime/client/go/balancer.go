package troupe

import (
	"context"
	"net"
	"strconv"
	"sync"
	"time"

	"troupe.example/troupe/api"
)

const pageInstances = 500

// ListedInstance is a registered instance with its state. Do not modify its Tags.
type ListedInstance api.ServicesInstance

// Endpoint returns HOST:PORT, with an IPv6 address in brackets.
func (i ListedInstance) Endpoint() string {
	return net.JoinHostPort(i.Address, strconv.FormatInt(i.Port, 10))
}

// Balancer picks locally from a list of instances that it updates in the background. During an
// outage, it uses the last list. Goroutines may share it.
type Balancer struct {
	service Service
	cancel  context.CancelFunc
	version uint64 // Only the goroutine that updates the list uses it.

	mutex   sync.Mutex
	picker  *picker
	failure error // The error that has ended the updates.
}

// Balancer reads the service's instances, and follows them until Close. ctx limits only this call.
func (s *Service) Balancer(ctx context.Context) (*Balancer, error) {
	b := &Balancer{service: *s, picker: newPicker(time.Now().UnixNano())}
	if err := b.update(ctx, 0); err != nil {
		return nil, err
	}
	ctx, b.cancel = context.WithCancel(s.client.ctx)
	go b.follow(ctx)
	return b, nil
}

// Pick chooses an available instance, without a request. It fails with ErrNoNode if none matches,
// and after the end of the updates with their error, such as ErrClosed or ErrAuthFailed.
func (b *Balancer) Pick(options PickOptions) (ListedInstance, error) {
	if err := options.validate(); err != nil {
		return ListedInstance{}, err
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.failure != nil {
		return ListedInstance{}, b.failure
	}
	chosen := b.picker.pick(options)
	if chosen == nil {
		return ListedInstance{}, newError(ErrNoNode, "the service %s has no available instance that "+
			"matches; Instances shows the state of each", b.service.Name)
	}
	return chosen.ListedInstance, nil
}

// Instances returns all instances, whatever their state, in the order of their ids.
func (b *Balancer) Instances() ([]ListedInstance, error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.failure != nil {
		return nil, b.failure
	}
	instances := make([]ListedInstance, len(b.picker.entries))
	for i, entry := range b.picker.entries {
		instances[i] = entry.ListedInstance
	}
	return instances, nil
}

// Close ends the updates.
func (b *Balancer) Close() { b.end(newError(ErrClosed, "%v is closed", b)) }

// String omits the instances.
func (b *Balancer) String() string { return "the balancer of the service " + b.service.Name }

func (b *Balancer) end(reason error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.failure == nil {
		b.failure = reason
	}
	b.cancel()
}

func (b *Balancer) follow(ctx context.Context) {
	defer b.Close()
	client := b.service.client
	for ctx.Err() == nil {
		err := client.retry(ctx, b.String(), func() error { return b.update(idling(ctx, ctx), pollMs) })
		if err != nil && ctx.Err() == nil && client.ctx.Err() == nil {
			b.end(err)
			client.options.Logf("troupe: %v has ended, and its picks now fail: %v", b, err)
		}
	}
}

func (b *Balancer) update(ctx context.Context, waitMs int64) error {
	list, err := b.list(ctx, waitMs)
	if err != nil {
		return err
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.picker.apply(list)
	b.version = list.Version
	return nil
}

// list reads all pages. Changes during the later pages are newer than the result's version.
func (b *Balancer) list(ctx context.Context, waitMs int64) (api.ServicesListResult, error) {
	services := api.Services{Caller: b.service.client, Component: b.service.Component}
	params := api.ServicesListParams{Service: b.service.Name, Version: &b.version, WaitMs: waitMs,
		Max: api.Ptr[int64](pageInstances)}
	list, err := services.List(ctx, params)
	for added := len(list.Instances); err == nil && list.Complete && added == pageInstances; {
		after := list.Instances[len(list.Instances)-1].ID
		var page api.ServicesListResult
		page, err = services.List(ctx, api.ServicesListParams{Service: params.Service, Max: params.Max, After: after})
		list.Instances, added = append(list.Instances, page.Instances...), len(page.Instances)
	}
	return list, err
}
