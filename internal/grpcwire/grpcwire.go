// Package grpcwire has the parts of the gRPC protocol that a proxy needs: media types, timeouts, status
// codes, message boundaries and the health check.
package grpcwire

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"
	"time"
)

// MediaType is the Content-Type of a call.
const MediaType = "application/grpc"

// IsMediaType reports whether a Content-Type is that of gRPC. gRPC-Web is ordinary HTTP.
func IsMediaType(value string) bool {
	rest, ok := strings.CutPrefix(value, MediaType)
	return ok && (rest == "" || rest[0] == '+' || rest[0] == ';')
}

const timeoutUnitLetters = "HMSmun"

var timeoutUnits = [...]time.Duration{time.Hour, time.Minute, time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}

// ParseTimeout parses the value of grpc-timeout. It returns 0 if that is malformed.
func ParseTimeout(value string) time.Duration {
	if len(value) < 2 || len(value) > 9 {
		return 0
	}
	n, err := strconv.ParseUint(value[:len(value)-1], 10, 32)
	i := strings.IndexByte(timeoutUnitLetters, value[len(value)-1])
	if err != nil || i < 0 {
		return 0
	}
	unit := timeoutUnits[i]
	return max(1, min(time.Duration(n), math.MaxInt64/2/unit)*unit)
}

// A Code is the value of grpc-status.
type Code uint8

// The codes that quorate sends or counts as errors.
const (
	Unknown           Code = 2
	DeadlineExceeded  Code = 4
	PermissionDenied  Code = 7
	ResourceExhausted Code = 8
	unimplemented     Code = 12
	Internal          Code = 13
	Unavailable       Code = 14
	dataLoss          Code = 15
	unauthenticated   Code = 16
)

var names = strings.Fields(`OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED RESOURCE_EXHAUSTED
	FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED`)

// ParseCode returns Unknown for a missing or invalid value, as clients do.
func ParseCode(value string) Code {
	if n, err := strconv.ParseUint(value, 10, 8); err == nil && int(n) < len(names) {
		return Code(n)
	}
	return Unknown
}

func (c Code) String() string { return names[c] }

// Number returns the code in decimal.
func (c Code) Number() string { return strconv.Itoa(int(c)) }

// HTTPStatus returns the status under which statistics count a call: 5xx for a fault of the server, or else 200.
func (c Code) HTTPStatus() int {
	switch c {
	case Unavailable:
		return 503
	case Unknown, Internal, dataLoss:
		return 500
	}
	return 200
}

// CodeFor returns the code for an error response of a proxy, or 0 if it has none.
func CodeFor(status int) Code {
	switch status {
	case 400, 500:
		return Internal
	case 401:
		return unauthenticated
	case 403:
		return PermissionDenied
	case 404:
		return unimplemented
	case 408, 504:
		return DeadlineExceeded
	case 413, 414, 429, 431:
		return ResourceExhausted
	case 502, 503:
		return Unavailable
	}
	return 0
}

// prefixLen is the length of the flag and the size that precede a message.
const prefixLen = 5

// IsSingleMessage reports whether body is exactly one message whose flag is valid for the call's grpc-encoding.
func IsSingleMessage(body []byte, encoding string) bool {
	if len(body) < prefixLen || int64(binary.BigEndian.Uint32(body[1:])) != int64(len(body)-prefixLen) {
		return false
	}
	return body[0] == 0 || (body[0] == 1 && encoding != "" && encoding != "identity")
}

// Messages finds the message boundaries in one direction of a call.
type Messages struct {
	Count  int // complete messages
	prefix [prefixLen]byte
	have   int   // bytes of the prefix
	left   int64 // bytes of the current message
}

// Scan processes the next bytes of the body.
func (m *Messages) Scan(b []byte) {
	for len(b) > 0 {
		if m.have < prefixLen {
			n := copy(m.prefix[m.have:], b)
			if m.have, b = m.have+n, b[n:]; m.have < prefixLen {
				return
			}
			m.left = int64(binary.BigEndian.Uint32(m.prefix[1:]))
		}
		n := min(m.left, int64(len(b)))
		if m.left, b = m.left-n, b[n:]; m.left == 0 {
			m.have, m.Count = 0, min(m.Count+1, math.MaxInt-1)
		}
	}
}

// AtBoundary reports whether no message is incomplete.
func (m *Messages) AtBoundary() bool { return m.have == 0 }
