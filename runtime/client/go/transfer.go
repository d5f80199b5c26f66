package troupe

import (
	"io"
	"sync/atomic"
	"time"
)

// transfer records how far one attempt has come.
type transfer struct {
	wasSent  atomic.Bool               // The request may have reached the member.
	received atomic.Pointer[time.Time] // When the last part of the response has arrived.
}

func (t *transfer) noteArrival() {
	now := time.Now()
	t.received.Store(&now)
}

func (t *transfer) hasReceivedWithin(limit time.Duration) bool {
	received := t.received.Load()
	return received != nil && time.Since(*received) < limit
}

// trackedBody reports each part of a response.
type trackedBody struct {
	body     io.Reader
	transfer *transfer
}

func (b trackedBody) Read(buffer []byte) (int, error) {
	b.transfer.noteArrival() // The head or the previous part has just arrived.
	return b.body.Read(buffer)
}
