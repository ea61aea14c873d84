package grpcwire

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
)

// The functions in this file take the request line and headers of a call in HTTP/1.1 format.

const (
	// fieldOverhead is what each field adds to the size of a header list (RFC 9113, section 6.5.2).
	fieldOverhead = 32
	// pseudoHeadersSize is the size of the pseudo-headers, without the path and the Host field.
	pseudoHeadersSize = 3*fieldOverhead + len(":methodPOST:schemehttps:path:authority") - len("host")
	// maxOrdinaryFields is below Tomcat's limit of 100, which it does not announce.
	maxOrdinaryFields = 90
)

// A charClass is a set of the places in which gRPC's grammar allows a character.
type charClass uint8

const (
	nameChar charClass = 1 << iota
	pathChar
	hostChar
	base64Char
	textChar
)

var charClasses = func() (classes [256]charClass) {
	const alphanumeric = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	for class, others := range map[charClass]string{nameChar: "_-.", pathChar: "_-./", hostChar: "_-.:[]", base64Char: "+/"} {
		for _, c := range alphanumeric + others {
			classes[c] |= class
		}
	}
	for c := ' '; c <= '~'; c++ {
		classes[c] |= textChar
	}
	return classes
}()

func consistsOf(s string, class charClass) bool {
	for i := range len(s) {
		class &= charClasses[s[i]]
	}
	return class != 0
}

// InspectRequest reports whether a call is ordinary: it follows gRPC's grammar, so that no server has a reason
// other than its size to close the connection. If so, it also returns an upper bound for the size of its header
// list.
func InspectRequest(section []byte) (headerListSize int, ordinary bool) {
	requestLine, fields, _ := strings.Cut(bytesconv.UnsafeString(section), " HTTP/1.1\r\n")
	path := strings.TrimPrefix(requestLine, "POST ")
	if !consistsOf(path, pathChar) {
		return 0, false
	}
	size, count := pseudoHeadersSize+len(path), 0
	for line := range strings.Lines(strings.TrimSuffix(fields, "\r\n")) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ":")
		value = strings.TrimPrefix(value, " ")
		size += len(name) + len(value) + fieldOverhead
		count++
		if count > maxOrdinaryFields || !isOrdinaryField(name, value) {
			return 0, false
		}
	}
	return size, true
}

func isOrdinaryField(name, value string) bool {
	switch {
	case !consistsOf(name, nameChar):
		return false
	case bytesconv.EqualLower(name, "host"):
		return consistsOf(value, hostChar)
	case bytesconv.EqualLower(name, "grpc-timeout"):
		return ParseTimeout(value) > 0
	case strings.HasSuffix(name, "-Bin") || strings.HasSuffix(name, "-bin"):
		return isBase64(value)
	}
	return consistsOf(value, textChar)
}

// isBase64 reports whether s is one value in base64, with or without padding.
func isBase64(s string) bool {
	if len(s)%4 == 0 {
		s = strings.TrimSuffix(strings.TrimSuffix(s, "="), "=")
	}
	return len(s)%4 != 1 && consistsOf(s, base64Char)
}

// ShortenTimeout subtracts the time that a call has spent in the proxy from its grpc-timeout, in place. It ignores
// less than a millisecond.
func ShortenTimeout(section []byte, spent time.Duration) []byte {
	if spent < time.Millisecond {
		return section
	}
	const name = "\nGrpc-Timeout: "
	before, rest, _ := bytes.Cut(section, []byte(name))
	value, _, _ := bytes.Cut(rest, []byte("\r"))
	timeout := ParseTimeout(bytesconv.UnsafeString(value))
	if timeout == 0 {
		return section
	}
	start := len(before) + len(name)
	return slices.Replace(section, start, start+len(value), appendTimeout(make([]byte, 0, 9), timeout-spent)...)
}

// appendTimeout appends a value of grpc-timeout, which is positive and has at most eight digits.
func appendTimeout(to []byte, d time.Duration) []byte {
	i := len(timeoutUnits) - 1
	for d/timeoutUnits[i] > 99_999_999 {
		i--
	}
	return append(strconv.AppendInt(to, int64(max(1, d/timeoutUnits[i])), 10), timeoutUnitLetters[i])
}
