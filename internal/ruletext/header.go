package ruletext

import (
	"errors"
	"fmt"
	"strings"
)

// Header operations, which are the keys of request_headers and response_headers.
const (
	Set    = "set"
	Add    = "add"
	Remove = "remove"
)

// framingHeaders are the hop-by-hop and message framing headers, which quorate generates itself.
var framingHeaders = []string{"Connection", "Content-Length", "Expect", "HTTP2-Settings", "Keep-Alive", "Proxy-Connection", "TE", "Trailer",
	"Transfer-Encoding", "Upgrade"}

// CheckRequestHeader returns an error if request_headers must not apply the given operation (Set,
// Add or Remove) to the named header.
func CheckRequestHeader(change, name string) error {
	if change != Set && strings.EqualFold(name, "Host") {
		return errors.New("the Host header can be set, but not added or removed")
	}
	return CheckResponseHeader(change, name)
}

// CheckResponseHeader is like CheckRequestHeader, for response_headers.
func CheckResponseHeader(_, name string) error {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return !strings.ContainsRune(nameChars+"!#$%&'*+-.^`|~", r) }) {
		return fmt.Errorf("%q is not a valid header name", name)
	}
	for _, own := range framingHeaders {
		if strings.EqualFold(name, own) {
			return fmt.Errorf("%s is a hop-by-hop or framing header, which quorate sets itself", own)
		}
		if SameHeaderName(name, own) {
			return fmt.Errorf("%s also matches %s, a hop-by-hop or framing header that quorate sets itself; delete it, or use another name", name, own)
		}
	}
	if HeaderPattern(reservedPrefix + "*").Matches(name) {
		return fmt.Errorf("%s: header names that start with %s are reserved", name, reservedPrefix)
	}
	return nil
}

// reservedPrefix is the prefix of the headers used for loop detection.
const reservedPrefix = "Quorate-"

// ParseValue is like ParseText for a header value. It rejects control characters and trims whitespace.
func (patterns Patterns) ParseValue(s string) (Text, error) {
	if hasControlChars(s) {
		return nil, errControlChars
	}
	return patterns.ParseText(strings.Trim(s, " \t"))
}

// CheckServiceHeader returns an error if a rule must not set the named header in the request to an
// authentication service.
func CheckServiceHeader(change, name string) error {
	if strings.EqualFold(name, "Host") {
		return errors.New("the Host header comes from auth.url; the service finds the requested host in X-Forwarded-Host")
	}
	return CheckRequestHeader(change, name)
}
