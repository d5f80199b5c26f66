package troupe

import (
	"context"
	"time"
)

const (
	maxBatch      = 500                   // The server's limit for the messages of one call.
	firstTake     = 16                    // On a slow link, a larger batch could outlast its visibility timeout.
	maxAckDelay   = 50 * time.Millisecond // An ack waits this long for a take that can carry it.
	refusalMemory = time.Minute           // After a refusal of acks inside a take, they go alone for this long.
	maxStall      = 30 * time.Second      // Prefetched messages go back if no handler has begun or ended for this long.
)

// A consumer only moves to later phases.
type consumerPhase int

const (
	taking    consumerPhase = iota
	draining                // It takes nothing, and releases the prefetched messages.
	aborting                // It also starts no handler, and releases all waiting messages.
	abandoned               // It begins no further call. The server takes the messages back.
)

type delivery struct {
	Message
	session        *Session           // Its end returns the message.
	confirmed      time.Time          // The visibility timeout began no earlier.
	isPrefetched   bool               // It could not start when it arrived.
	needsExtension bool               // False once the message is lost, handled or released.
	cancel         context.CancelFunc // Ends the handler's context. Nil before the start.
}

type takeRequest struct {
	count int
	acks  []*delivery
	waits bool
}

// supplyRequest is a call that supplies or removes waiting messages. It has at most one call.
type supplyRequest struct {
	take            *takeRequest
	extend, release []*delivery
	isStalled       bool // The reason for release.
}

// holdings has the messages of a consumer, and the rules for its next step. It never blocks. The
// Python and Java libraries have the same rules.
//
// A message is waiting, then running, then finished, and then in a call that acknowledges it. The
// server delivers a group's next message only after the last one, so any order of the handlers
// keeps the groups in order.
type holdings struct {
	settings  Queue
	phase     consumerPhase
	waiting   []*delivery
	running   map[*delivery]bool // A failed message stays until its nack is answered.
	finished  []*delivery
	acksDue   time.Time    // When finished stops waiting for a take.
	returning int          // The messages in calls of ack and release.
	take      *takeRequest // In progress.
	wasEmpty  bool         // The last take.
	batch     batchLimit

	acksRefusedUntil time.Time
	progressAt       time.Time // When messages last arrived, or a handler last began or ended.
	isSlow           bool      // After a stall, nothing is prefetched until a handler ends sooner.
}

func newHoldings(settings Queue) holdings {
	return holdings{settings: settings, running: map[*delivery]bool{},
		batch: batchLimit{firstTake, maxBatch, shorter(batchTarget, settings.Visibility/4)}}
}

func (h *holdings) advance(phase consumerPhase) {
	if phase > h.phase {
		h.phase = phase
	}
}

func (h *holdings) isDone() bool {
	return h.phase == abandoned ||
		h.phase != taking && len(h.waiting) == 0 && h.take == nil && h.started() == 0
}

// started counts the held messages that are neither waiting nor in the take.
func (h *holdings) started() int { return len(h.running) + len(h.finished) + h.returning }

// start returns the message whose handler is due, or nil. end must follow.
func (h *holdings) start() *delivery {
	if len(h.waiting) == 0 || h.phase >= aborting || len(h.running) >= h.settings.Concurrency {
		return nil
	}
	first := h.waiting[0]
	if first.Alone && h.started() > 0 || first.isPrefetched && (h.phase == draining || h.isInDoubt(first)) {
		return nil
	}
	h.waiting, h.running[first], h.progressAt = h.waiting[1:], true, time.Now()
	return first
}

func (h *holdings) end(d *delivery, needsAck bool) {
	delete(h.running, d)
	h.isSlow, h.progressAt = h.isSlow && time.Since(h.progressAt) >= maxStall, time.Now()
	if needsAck {
		if len(h.finished) == 0 {
			h.acksDue = time.Now().Add(maxAckDelay)
		}
		h.finished = append(h.finished, d)
	}
}

// nextRequest returns false if no request is due. Only one runs at a time.
func (h *holdings) nextRequest() (request supplyRequest, isDue bool) {
	switch {
	case h.phase != taking:
		request.release = h.beginRelease()
	case len(h.waiting) == 0:
		request.take = h.beginTake()
	case h.waiting[0].isPrefetched && len(h.running) > 0 && time.Since(h.progressAt) >= maxStall:
		h.isSlow, request.isStalled, request.release = true, true, h.beginRelease()
	case h.waiting[0].isPrefetched && h.isInDoubt(h.waiting[0]):
		request.extend = h.extendable()
	}
	return request, request.take != nil || request.extend != nil || request.release != nil
}

func (h *holdings) beginTake() *takeRequest {
	var acks []*delivery
	if !h.areAcksRefused() {
		acks = firstBatch(h.finished)
	}
	room := h.settings.Concurrency - h.started() + len(acks)
	if !h.isSlow {
		room += h.settings.Prefetch
	}
	if room <= 0 || h.runsAlone() {
		return nil
	}
	if room > h.batch.count {
		room = h.batch.count
	}
	// A waiting take forces the next acks into calls of their own.
	h.take = &takeRequest{room, acks, len(acks) == 0 && (h.wasEmpty || h.started() == 0)}
	h.finished = h.finished[len(acks):]
	return h.take
}

func (h *holdings) endTake(deliveries []*delivery) {
	free, bytes := h.settings.Concurrency-len(h.running), 0
	for i, d := range deliveries {
		d.isPrefetched = i >= free || d.Alone && h.started() > 0
		bytes += len(d.Data)
	}
	h.waiting, h.take, h.wasEmpty = deliveries, nil, len(deliveries) == 0
	if !h.wasEmpty {
		h.progressAt = time.Now()
		h.batch.arrived(len(deliveries), bytes, time.Since(deliveries[0].confirmed))
	}
}

// failTake leaves the take's acks to beginAcks.
func (h *holdings) failTake(wereAcksRefused bool) {
	if len(h.take.acks) > 0 {
		h.finished, h.acksDue = append(h.take.acks, h.finished...), time.Now()
	}
	if wereAcksRefused {
		h.acksRefusedUntil = time.Now().Add(refusalMemory)
	}
	h.take = nil
}

func (h *holdings) beginRelease() []*delivery {
	released := h.removeWaiting(func(d *delivery) bool { return d.isPrefetched || h.phase >= aborting })
	h.returning += len(released)
	return released
}

// ackDelay returns how long the finished messages may still wait for a take.
func (h *holdings) ackDelay() time.Duration {
	switch {
	case len(h.finished) == 0:
		return time.Hour
	case h.phase != taking, h.take != nil && h.take.waits,
		len(h.waiting) > 0 && h.waiting[0].Alone, len(h.waiting) == 0 && h.areAcksRefused():
		return 0
	}
	return time.Until(h.acksDue)
}

// beginAcks returns the messages that need a call of ack, or nil. endReturn must follow.
func (h *holdings) beginAcks() []*delivery {
	if h.ackDelay() > 0 {
		return nil
	}
	acks := firstBatch(h.finished)
	h.finished = h.finished[len(acks):]
	h.returning += len(acks)
	return acks
}

// endReturn ends a call of ack or release, whatever its outcome is.
func (h *holdings) endReturn(deliveries []*delivery) { h.returning -= len(deliveries) }

// dueForExtension returns all messages if one is due. An extension also moves them to a new session.
func (h *holdings) dueForExtension() []*delivery {
	deliveries := h.extendable()
	for _, d := range deliveries {
		if d.session.Err() != nil || since(d.confirmed) >= h.settings.Visibility/3 {
			return deliveries
		}
	}
	return nil
}

// lose drops a message that cannot be extended, and returns whether it was still waiting.
func (h *holdings) lose(lost *delivery) bool {
	lost.needsExtension = false
	return h.removeWaiting(func(d *delivery) bool { return d == lost }) != nil
}

func (h *holdings) removeWaiting(matches func(*delivery) bool) (removed []*delivery) {
	var kept []*delivery
	for _, d := range h.waiting {
		if matches(d) {
			removed, d.needsExtension = append(removed, d), false
		} else {
			kept = append(kept, d)
		}
	}
	h.waiting = kept
	return removed
}

func (h *holdings) extendable() (deliveries []*delivery) {
	for d := range h.running {
		if d.needsExtension {
			deliveries = append(deliveries, d)
		}
	}
	return append(deliveries, h.waiting...)
}

// isInDoubt reports whether another consumer may get the message before the next extension.
func (h *holdings) isInDoubt(d *delivery) bool {
	return d.session.Err() != nil || since(d.confirmed) >= h.settings.Visibility/2
}

func (h *holdings) runsAlone() bool {
	for d := range h.running {
		if d.Alone {
			return true
		}
	}
	return false
}

func (h *holdings) areAcksRefused() bool { return time.Now().Before(h.acksRefusedUntil) }

// firstBatch leaves no capacity in its result, so an append cannot overwrite the other deliveries.
func firstBatch(deliveries []*delivery) []*delivery {
	if len(deliveries) > maxBatch {
		deliveries = deliveries[:maxBatch]
	}
	return deliveries[:len(deliveries):len(deliveries)]
}
