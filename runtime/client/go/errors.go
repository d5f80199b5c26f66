package troupe

import (
	"errors"
	"fmt"
	"strings"
)

// Error is an error of the server or of this package. errors.Is compares errors by their Code, so
// errors.Is(err, &Error{Code: "wrong_kind"}) tests for a code that has no variable here.
type Error struct {
	Code      string `json:"code"` // The HTTP API's code, a recipe's own, or one of this package.
	Detail    string `json:"detail"`
	Status    int    `json:"status"` // The HTTP status, or 0 if the error is not the server's.
	Path      string `json:"path"`
	Field     string `json:"field"`
	Operation int    `json:"operation"` // The index of a transaction's failed operation.
	Limit     int64  `json:"limit"`
	Size      int64  `json:"size"`
	Zxid      uint64 `json:"-"` // The state that a failed read saw. A watch can start after it.

	// ResultGone is set with outcome_unknown if the server no longer has the result for a retry.
	ResultGone bool `json:"result_gone"`

	// RecipeCode is a recipe's more exact name for a refusal, such as job_full. errors.Is tests it too.
	RecipeCode string `json:"recipe_code"`

	inDoubt        bool // The request may have taken effect.
	isWrongAddress bool // The port answers in another protocol.
	cause          error
}

// Targets for errors.Is.
var (
	ErrNoNode     = &Error{Code: "no_node"}
	ErrNodeExists = &Error{Code: "node_exists"}
	ErrBadVersion = &Error{Code: "bad_version"}
	ErrNotEmpty   = &Error{Code: "not_empty"}
	ErrNoAuth     = &Error{Code: "no_auth"}     // An ACL or a missing grant forbids the request.
	ErrAuthFailed = &Error{Code: "auth_failed"} // The credentials are invalid or revoked.
	ErrFenced     = &Error{Code: "fenced"}      // A token or a receipt is stale, or a restore holds the counter.
	ErrBusy       = &Error{Code: "busy"}        // The lock is held, and the call was not to wait.
	ErrDeadlock   = &Error{Code: "deadlock"}    // Nested locks wait for each other. See WithLock.
	ErrOverrun    = &Error{Code: "overrun"}     // The server no longer has a watch's next changes.

	// ErrUnavailable means that no member served the request in time. The request changed nothing.
	ErrUnavailable = &Error{Code: "unavailable"}
	// ErrOutcomeUnknown matches every error after which the request may have taken effect, also if
	// its Code names the cause, such as session_expired.
	ErrOutcomeUnknown = &Error{Code: "outcome_unknown"}

	// ErrMessagesMissed means that a topic's retention deleted messages before the group read them.
	ErrMessagesMissed = &Error{Code: "messages_missed"}

	ErrSessionExpired = &Error{Code: "session_expired"}
	ErrLockLost       = &Error{Code: "lock_lost"}
	ErrTLS            = &Error{Code: "tls_error"} // The first handshake failed with every member.
	ErrMaxOutage      = &Error{Code: "max_outage_exceeded"}
	ErrClosed         = &Error{Code: "closed", Detail: "the client is closed"}
	ErrBadRequest     = &Error{Code: "bad_request"}

	errTimedOut   = &Error{Code: "timed_out"}
	errNotHeld    = &Error{Code: "not_held"}
	errUnexpected = &Error{Code: "unexpected_response"}
)

func (e *Error) Error() string {
	text := "troupe: " + e.Code
	if e.Path != "" {
		text += " at " + e.Path
	}
	if e.Detail != "" {
		text += ": " + strings.TrimPrefix(e.Detail, e.Code+": ")
	}
	return text
}

// Unwrap returns the cause, such as a network error or context.Canceled.
func (e *Error) Unwrap() error { return e.cause }

// Is implements errors.Is.
func (e *Error) Is(target error) bool {
	other, ok := target.(*Error)
	return ok && (other.Code == e.Code ||
		other.Code == ErrOutcomeUnknown.Code && e.inDoubt ||
		other.Code == e.RecipeCode && e.RecipeCode != "" ||
		other.Code == ErrSessionExpired.Code && e.Code == "session_lost") // The lock recipe's name.
}

// mayPrecedeLookup reports whether a server can send e before it looks for the record of an earlier
// attempt.
func (e *Error) mayPrecedeLookup() bool {
	switch e.Code {
	case ErrNoAuth.Code, "failed", "unknown_recipe", "unknown_method", errUnexpected.Code:
		return true
	}
	return e.Status == 401 || e.Status == 403 || e.Status == 423 || e.Status == 500 || e.Status == 501
}

// newError returns an error with the code of kind. The verb %w sets its cause.
func newError(kind *Error, format string, arguments ...any) *Error {
	detail := fmt.Errorf(format, arguments...)
	return &Error{Code: kind.Code, Detail: detail.Error(), cause: errors.Unwrap(detail)}
}

func isAny(err error, kinds ...*Error) bool {
	for _, kind := range kinds {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// isResultGone reports whether a recipe call has taken effect, and only its result is missing.
func isResultGone(err error) bool {
	var problem *Error
	return errors.As(err, &problem) && problem.ResultGone
}

// isUnknownName reports whether the server does not know a method or a field of a call.
func isUnknownName(err error) bool {
	return isAny(err, &Error{Code: "unknown_field"}, &Error{Code: "unknown_method"})
}

// isOlderServer reports whether the server lacks a call, or one of its fields.
func isOlderServer(err error) bool {
	return isUnknownName(err) || errors.Is(err, &Error{Code: "unimplemented"})
}

// isInterruption reports whether a helper can continue after err, in a new session if necessary. A
// helper waits for an upgrade as it does for the end of an outage.
func isInterruption(err error) bool {
	return (isAny(err, ErrUnavailable, ErrOutcomeUnknown, ErrSessionExpired) || isOlderServer(err)) &&
		!isAny(err, ErrAuthFailed, ErrNoAuth, ErrClosed, ErrMaxOutage)
}
