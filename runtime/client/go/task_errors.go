package troupe

import (
	"errors"
	"fmt"
	"time"
)

// TaskError gives a task's failure a class for the job's error rules. Other errors have the class
// "error", and a panic has "panic".
type TaskError struct {
	Class     string
	Permanent bool // The task is not retried.
	Err       error
}

func (e *TaskError) Error() string { return fmt.Sprint(e.Err) }
func (e *TaskError) Unwrap() error { return e.Err }

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Permanent marks a handler's error, so that its task fails without a retry. The error keeps its text
// and its class, and may be wrapped further. Permanent(nil) is nil. In a queue's handler, it makes the
// message a dead letter.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

func isPermanent(err error) bool {
	var classified *TaskError
	return errors.As(err, &classified) && classified.Permanent || errors.As(err, &permanentError{})
}

type retryLaterError struct{ delay time.Duration }

func (e retryLaterError) Error() string {
	return fmt.Sprintf("the handler has asked for a retry in %v", e.delay)
}

// RetryLater returns an error with which a handler repeats its task after delay. That uses no attempt,
// but counts towards the task's total_timeout. The error may be wrapped. In a queue's handler, it
// delays the message, and the delivery counts.
func RetryLater(delay time.Duration) error { return retryLaterError{longer(delay, 0)} }
