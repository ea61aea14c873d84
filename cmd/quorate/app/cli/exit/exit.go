// Package exit has the errors with which a command chooses its exit code and the form of its message.
package exit

import "fmt"

// A Code is an error that makes the process exit with that code, without printing a message.
type Code int

func (c Code) Error() string { return fmt.Sprintf("exit %d", int(c)) }

// A UsageError reports an invalid argument or flag. It results in exit code 2 and a pointer to --help.
type UsageError struct{ error }

func (e UsageError) Unwrap() error { return e.error }

// Usage wraps err in a UsageError.
func Usage(err error) error { return UsageError{err} }

// Usagef is like fmt.Errorf, but returns a UsageError.
func Usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

// An UnprefixedError is printed without the "quorate: " prefix.
type UnprefixedError struct{ error }

// Unprefixed wraps err in an UnprefixedError.
func Unprefixed(err error) error { return UnprefixedError{err} }
