package health

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Reason is why a connection to a worker was not made.
type Reason uint8

const (
	Refused Reason = iota // refused, or no route to the host: nothing listens there
	Late                  // no answer in time
	Broken                // something answers, but not the worker: a TLS error, a reset
	Local                 // trouble of this machine, which says nothing about the worker
)

// ReasonOf says what the error of a dial means.
func ReasonOf(err error) Reason {
	var number syscall.Errno
	var timeout net.Error
	var dns *net.DNSError
	if errors.Is(err, context.Canceled) {
		return Local
	}
	if errors.As(err, &number) {
		switch number {
		case syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS, syscall.ENOMEM, syscall.EACCES, syscall.EPERM:
			return Local
		case syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN:
			return Refused
		}
	}
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		return Refused
	case errors.As(err, &dns):
		return Late // trouble of the name server: a probe decides
	case errors.As(err, &timeout) && timeout.Timeout():
		return Late
	}
	return Broken
}

// Address is where a worker listens, as package net takes it.
func Address(host string, port int) string {
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
}

// certificateError is a worker's certificate that is not trusted, with advice.
type certificateError struct {
	advice string
	err    error
}

func (e *certificateError) Error() string { return "certificate not trusted: " + e.advice }
func (e *certificateError) Unwrap() error { return e.err }

// ExplainTLS says which setting to change if a certificate is not trusted.
func ExplainTLS(err error) error {
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &authority):
		return &certificateError{"set upstream.tls.ca_file", err}
	case errors.As(err, &name):
		return &certificateError{"set upstream.tls.server_name (" + name.Error() + ")", err}
	case errors.As(err, &invalid):
		return &certificateError{invalid.Error(), err}
	}
	return err
}

// sentence says in short what the error of Worker.Reachable means.
func sentence(err error) string {
	var wrong *AnswerError
	if errors.As(err, &wrong) {
		return wrong.Error()
	}
	return "this replica cannot connect (" + Cause(err) + ")"
}

// Cause shortens the error of a connection or a probe: 10.0.1.25:8080: connection refused.
func Cause(err error) string {
	address, cause := causeOf(err)
	if address == "" {
		return cause
	}
	return address + ": " + cause
}

// CauseWithoutAddress is Cause for a message that already identifies the worker.
func CauseWithoutAddress(err error) string {
	_, cause := causeOf(err)
	return cause
}

func causeOf(err error) (address, cause string) {
	var op *net.OpError
	var number syscall.Errno
	switch {
	case errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err):
		return "", "timeout"
	case errors.As(err, &op) && op.Addr != nil && errors.As(err, &number):
		return op.Addr.String(), number.Error()
	}
	return "", err.Error()
}
