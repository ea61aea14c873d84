package route

import (
	"net/netip"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// A Request holds the properties of an HTTP request that routing depends on.
type Request struct {
	Path    Path
	Cookies []string // values of the Cookie headers, in order
	Prefer  *Node    // the worker on which the client's connection is authenticating, or nil

	MaxConnections int // connection limit per worker, at which selection skips the worker; 0 means unlimited
	// IsFull, if set, reports whether the request would have to wait for a worker's context. It replaces
	// MaxConnections.
	IsFull func(*Node, *Context) bool

	Now int64 // the time of the request in Unix ns; if it is 0, selection ignores response times

	PartialBody bool // the request body has not arrived completely

	Disclosure fsm.Disclosure // how much of the rules' values Explain shows

	// Inputs for matching shared.rules.
	HTTPS        bool // the client used HTTPS
	Certificate  bool // the client presented a valid certificate
	isTCP        bool // see NewTCPRequest
	hidesContext bool // see backslashChangesContext
	Method       string
	Client       netip.Addr
	OtherClient  *netip.Addr // the client's address according to another header, if the two differ
	Port         int         // port of the listener that accepted the request

	Headers    Headers // nil if the request has none
	PublicHost string  // the host as the client or a trusted proxy wrote it, for $host; it can have a port

	host     string // the request's host, normalized by hostname.Normalize
	rulePath string // Path.Match before any rule rewrote it
	tried    []*Node
	narrowed *pathGroup     // scratch memory for Table.narrowToHost
	matched  *rules.Matched // the rules that match the request; nil until Table.Match is called
}

// NewFacts returns a Request. host is the value of the Host header (or :authority), or "" if there
// is none. It allocates only if the host has upper-case letters or is an IPv6 address.
func NewFacts(host string, path Path, cookies []string) Request {
	f := Request{Path: path}
	f.Reuse(host, cookies, nil)
	return f
}

// Reuse resets f for another request without allocating. It leaves f.Path unchanged.
// If the host has to be normalized, the result is appended to scratch, and the extended
// slice is returned.
//
// f and the decisions made with it are valid until scratch or the memory of the host, cookies or
// path is overwritten. The package retains no reference to that memory after Decide returns.
func (f *Request) Reuse(host string, cookies []string, scratch []byte) []byte {
	clear(f.tried)
	f.Cookies, f.tried = cookies, f.tried[:0]
	f.host, scratch = hostname.Normalize(host, scratch)
	return scratch
}

// Host returns the request's host in lower case, without a port.
func (f *Request) Host() string { return f.host }

// Avoid excludes n from later decisions for this request, even if n is the session's worker.
func (f *Request) Avoid(n *Node) {
	f.tried = append(f.tried, n)
}

// OriginalPath returns the path as it was before any rule rewrote it.
func (f *Request) OriginalPath() string {
	if f.matched == nil {
		return f.Path.Match
	}
	return f.rulePath
}
