package ruletemplate

import (
	"errors"
	"fmt"
	"strings"
)

// What a rule does to a header: the keys of request_headers and response_headers.
const (
	Set    = "set"
	Add    = "add"
	Remove = "remove"
)

// framing are the headers about one connection, and about where a message ends. quorate writes them anew.
var framing = []string{"Connection", "Content-Length", "Expect", "HTTP2-Settings", "Keep-Alive", "Proxy-Connection", "TE", "Trailer",
	"Transfer-Encoding", "Upgrade"}

// CheckRequestHeader says why request_headers may not change a header in this way; nil: it may.
func CheckRequestHeader(change, name string) error {
	if change != Set && strings.EqualFold(name, "Host") {
		return errors.New("the Host header can be set, but not added or removed")
	}
	return CheckResponseHeader(change, name)
}

// CheckResponseHeader is CheckRequestHeader for response_headers.
func CheckResponseHeader(_, name string) error {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return !strings.ContainsRune(letters+"!#$%&'*+-.^`|~", r) }) {
		return fmt.Errorf("%q is not a valid header name", name)
	}
	for _, own := range framing {
		if strings.EqualFold(name, own) {
			return fmt.Errorf("%s is a hop-by-hop or framing header, which rules cannot change", own)
		}
	}
	if len(name) >= len(ours) && strings.EqualFold(name[:len(ours)], ours) {
		return fmt.Errorf("%s: header names that start with %s are reserved", name, ours)
	}
	return nil
}

// ours begins the names of the headers by which a cluster recognises its own requests.
const ours = "Quorate-"

// ParseValue is Parse for the value of a header.
func ParseValue(s string) (Text, error) {
	if strings.ContainsFunc(s, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }) {
		return nil, errors.New("a header value must be a single line without control characters")
	}
	return Parse(strings.Trim(s, " \t"))
}
