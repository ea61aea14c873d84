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

	"github.com/quorate/quorate/internal/oserr"
)

// Reason classifies a failed dial.
type Reason uint8

const (
	Refused Reason = iota // connection refused, no route to the host, or unknown name
	Late                  // the dial timed out
	Broken                // the connection failed in another way, such as a TLS error or a reset
	Local                 // a problem of this host, which does not reflect on the worker
)

// ReasonOf classifies a dial error.
func ReasonOf(err error) Reason {
	var timeout net.Error
	var dns *net.DNSError
	if errors.Is(err, context.Canceled) {
		return Local
	}
	if number, ok := oserr.Errno(err); ok {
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
		return Late // a DNS server problem: treat it as a timeout, which triggers a probe
	case errors.As(err, &timeout) && timeout.Timeout(), oserr.Is(err, syscall.ETIMEDOUT):
		return Late
	}
	return Broken
}

// isUnroutable reports whether a dial has failed without a response from the worker's host.
func isUnroutable(err error) bool {
	return oserr.Is(err, syscall.EHOSTUNREACH) || oserr.Is(err, syscall.ENETUNREACH) || oserr.Is(err, syscall.EHOSTDOWN)
}

// Address joins a worker's host and port in the format of package net.
func Address(host string, port int) string {
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
}

// certificateError reports an untrusted worker certificate, with advice for the operator.
type certificateError struct {
	advice string
	err    error
}

func (e *certificateError) Error() string { return "certificate not trusted: " + e.advice }
func (e *certificateError) Unwrap() error { return e.err }

// ExplainTLS wraps a certificate verification error with the setting to change. Other errors are
// returned unchanged.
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

// describeFailure returns a short, human-readable form of an error from Worker.Reachable.
func describeFailure(err error) string {
	if wrong, ok := errors.AsType[*AnswerError](err); ok {
		return wrong.Error()
	}
	if err == errSilent || err == errLateReset {
		return "accepts connections, but responds to neither requests nor health checks"
	}
	return "this replica cannot connect (" + Cause(err) + ")"
}

// Cause returns a short form of a dial or probe error, such as "10.0.1.25:8080: connection
// refused".
func Cause(err error) string {
	address, cause := causeOf(err)
	if address == "" {
		return cause
	}
	return address + ": " + cause
}

// CauseWithoutAddress is like Cause, but omits the address. Use it in a message that already
// identifies the worker.
func CauseWithoutAddress(err error) string {
	_, cause := causeOf(err)
	return cause
}

func causeOf(err error) (address, cause string) {
	var op *net.OpError
	var dns *net.DNSError
	number, isSystem := oserr.Errno(err)
	switch {
	case errors.As(err, &dns):
		return "", "DNS " + dns.Error()
	case errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err):
		return "", "timeout"
	case errors.As(err, &op) && op.Addr != nil && isSystem:
		return op.Addr.String(), number.Error()
	}
	return "", err.Error()
}
