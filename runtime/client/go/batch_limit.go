package troupe

import "time"

const (
	batchTarget     = 2 * time.Second // A batch should arrive within this time.
	smallBatchBytes = 32 << 10        // The size of such a batch is not the cause of its delay.
)

// batchLimit is the number of messages that a consumer asks for, or of bytes that a bulk start sends.
// It shrinks after a slow or failed call, and doubles after a quick one. The C++, Python and Java
// libraries have the same rules.
type batchLimit struct {
	count   int // Always from 1 to maximum.
	maximum int
	target  time.Duration
}

func (b *batchLimit) arrived(messages, bytes int, duration time.Duration) {
	if bytes <= smallBatchBytes || duration <= b.target/2 {
		if 2*messages > b.count {
			b.count = 2 * messages
		}
		if b.count > b.maximum {
			b.count = b.maximum
		}
	} else if duration > b.target {
		b.count = orDefault(int(time.Duration(messages)*b.target/duration), 1)
	}
}

func (b *batchLimit) failed() { b.count = 1 }
