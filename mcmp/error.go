package mcmp

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/textfmt"
)

// Values of the Type header. After SYNTAX, the Java client stops sending until an operator resets
// it. After any other value, it sends INFO one period later and registers again.
const (
	typeSyntax  = "SYNTAX"
	typeMem     = "MEM"
	typeGeneral = "GENERAL"
)

// ErrNoLeader is returned by Propose if no leader has been known for 4 s or the leader is
// unreachable. Waiting longer would only delay the worker's messages to the other replicas.
var ErrNoLeader = errors.New("no leader")

// Error is an MCMP error. Mess starts with the Type and a colon, as in "SYNTAX: Alias without
// Context".
type Error struct {
	Type string // SYNTAX, MEM or GENERAL
	Mess string

	// The following fields are for operators and are not sent to the worker. They are empty unless
	// the error concerns a single field of the message.
	Field, Value string // the offending field and its value
	Holder       string // the conflicting worker, as in "app-1 is at http://10.0.0.3:8080"

	reason       string // the Mess text without its Type prefix
	exceedsGrant bool   // the token is not valid for the balancer or the holder
}

func (e *Error) Error() string { return e.Mess }

// newError formats an Error. It replaces control characters, because the arguments can contain text
// from a worker and Mess is sent as a header value.
func newError(kind, format string, args ...any) *Error {
	reason := textfmt.HeaderValue(fmt.Sprintf(format, args...))
	return &Error{Type: kind, Mess: kind + ": " + reason, reason: reason}
}

func syntaxError(format string, args ...any) *Error { return newError(typeSyntax, format, args...) }
func memError(format string, args ...any) *Error    { return newError(typeMem, format, args...) }

func parseError(format string, args ...any) *Error {
	return syntaxError("The message cannot be parsed: "+format, args...)
}

func tooBig(field string) *Error   { return syntaxError("%s field too big", field) }
func badValue(field string) *Error { return syntaxError("%s field has bad value", field) }

func unknownNode(route string) *Error {
	return memError(`Can't read node with "%s" JVMRoute`, route)
}

// toProtocolError converts any error to an MCMP error. Errors that may be temporary get the type
// MEM, so that the worker retries.
func toProtocolError(err error) *Error {
	var e *Error
	switch {
	case errors.As(err, &e):
		return e
	case errors.Is(err, ErrNoLeader):
		return memError("No leader")
	case errors.Is(err, context.DeadlineExceeded):
		return memError("No agreement within the reply budget")
	case errors.Is(err, context.Canceled):
		return memError("This replica is stopping")
	}
	return memError("%s", err)
}
