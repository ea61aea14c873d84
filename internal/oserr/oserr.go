// Package oserr classifies system errors in the same way on all platforms.
//
// On Windows, the POSIX constants of package syscall exist, but the system never returns them:
// errors.Is(err, syscall.ECONNREFUSED) compiles and is always false. Use this package instead.
package oserr

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"syscall"
)

// Is reports whether err wraps one of the given POSIX errors, or its equivalent on this platform.
func Is(err error, targets ...syscall.Errno) bool {
	switch e := err.(type) {
	case syscall.Errno:
		return slices.Contains(targets, toPOSIX(e))
	case interface{ Unwrap() error }:
		return Is(e.Unwrap(), targets...)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			if Is(inner, targets...) {
				return true
			}
		}
	}
	return false
}

// Errno returns the first system error that err wraps, as its POSIX equivalent if it has one.
func Errno(err error) (errno syscall.Errno, ok bool) {
	errno, ok = errors.AsType[syscall.Errno](err)
	return toPOSIX(errno), ok
}

// InText reports whether text contains the message of the given POSIX error or of an equivalent. It
// is for errors from libraries that do not wrap the cause.
func InText(text string, target syscall.Errno) bool {
	for native, posix := range posixEquivalents {
		if posix == target && strings.Contains(text, native.Error()) {
			return true
		}
	}
	return strings.Contains(text, target.Error())
}

func toPOSIX(errno syscall.Errno) syscall.Errno {
	if posix, ok := posixEquivalents[errno]; ok {
		return posix
	}
	return errno
}

// WithoutPath returns the underlying error of an *fs.PathError, or err itself.
func WithoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}
