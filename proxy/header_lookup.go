package proxy

import (
	"iter"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/answer"
	"github.com/quorate/quorate/proxy/http1"
)

// nextHeader searches the request headers for the given name, starting at the given index. It
// returns the first match or nil, and the index at which to continue. It finds only names that are
// classified as http1.Other.
func (x *exchange) nextHeader(name string, at int) (*http1.Field, int) {
	for ; at < len(x.req.Fields); at++ {
		f := &x.req.Fields[at]
		if f.ID == http1.Other && f.Name.Len() == len(name) && strings.EqualFold(bytesconv.UnsafeString(f.Name.Of(x.clientBuf)), name) {
			return f, at + 1
		}
	}
	return nil, at
}

// headerValues yields the values of the headers that nextHeader finds. They point into clientBuf.
func (x *exchange) headerValues(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for f, at := x.nextHeader(name, 0); f != nil; f, at = x.nextHeader(name, at) {
			if !yield(bytesconv.UnsafeString(f.Value.Of(x.clientBuf))) {
				return
			}
		}
	}
}

// acceptedTypes returns the preferences in the request's Accept headers.
func (x *exchange) acceptedTypes() (wants answer.Wants) {
	for value := range x.headerValues("Accept") {
		wants.Add(value)
	}
	return wants
}

// HeaderValue implements route.Headers. Host is the host that routing uses, which an absolute
// request target or :authority can supply instead of the header.
func (x *exchange) HeaderValue(name string, at int) (value string, next int) {
	if strings.EqualFold(name, "Host") {
		if at > 0 || x.req.Host.Len() == 0 {
			return "", 0
		}
		return bytesconv.UnsafeString(x.req.Host.Of(x.clientBuf)), 1
	}
	for ; at < len(x.req.Fields); at++ {
		if f := &x.req.Fields[at]; f.Name.Len() == len(name) && strings.EqualFold(bytesconv.UnsafeString(f.Name.Of(x.clientBuf)), name) {
			return bytesconv.UnsafeString(f.Value.Of(x.clientBuf)), at + 1
		}
	}
	return "", 0
}
