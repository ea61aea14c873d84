package mcmp

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// The values of the Type header. After exactly SYNTAX the Java client sends nothing more until an operator
// resets it. After any other value it sends INFO one period later, and registers again.
const (
	typeSyntax  = "SYNTAX"
	typeMem     = "MEM"
	typeGeneral = "GENERAL"
)

// ErrNoLeader is returned by Propose if no leader was known for 3 s, or if the leader cannot be reached. A
// longer wait would only delay the worker's messages to the other replicas.
var ErrNoLeader = errors.New("no leader")

// Error is an error of the protocol. Mess begins with the Type and a colon: "SYNTAX: Alias without Context".
type Error struct {
	Type string // SYNTAX, MEM or GENERAL
	Mess string

	// For people, not for the worker. All are "" if the error is not about one field.
	Field, Value string // what is wrong in the message
	Holder       string // the worker that has the name or address: app-1 is at http://10.0.0.3:8080

	reason string // Mess without the Type
}

func (e *Error) Error() string { return e.Mess }

// newError formats an error. The arguments can contain a worker's text, and Mess is sent as a header value.
func newError(kind, format string, args ...any) *Error {
	reason := clean(fmt.Sprintf(format, args...))
	return &Error{Type: kind, Mess: kind + ": " + reason, reason: reason}
}

func syntax(format string, args ...any) *Error { return newError(typeSyntax, format, args...) }
func mem(format string, args ...any) *Error    { return newError(typeMem, format, args...) }

func unreadable(format string, args ...any) *Error {
	return syntax("The message cannot be parsed: "+format, args...)
}

func tooBig(field string) *Error   { return syntax("%s field too big", field) }
func badValue(field string) *Error { return syntax("%s field has bad value", field) }

func unknownNode(route string) *Error {
	return mem(`Can't read node with "%s" JVMRoute`, route)
}

// refusal turns any error into an answer for the worker. Only this function chooses the Type. An error that
// may pass is MEM, so that the worker tries again.
func refusal(err error) *Error {
	var e *Error
	switch {
	case errors.As(err, &e):
		return e
	case errors.Is(err, ErrNoLeader):
		return mem("No leader")
	case errors.Is(err, context.DeadlineExceeded):
		return mem("No agreement within the reply budget")
	case errors.Is(err, context.Canceled):
		return mem("This replica is stopping")
	}
	return mem("%s", err)
}

// clean replaces control characters, so that s can be the value of a header.
func clean(s string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r == 0x7f {
			return ' '
		}
		return r
	}, s)
}
