package route

import "net/netip"

// Facts is what a decision needs to know about a request.
type Facts struct {
	Path    Path
	Cookies []string // values of the Cookie lines, in order
	Prefer  *Node    // where the client logs in; nil: nowhere

	MaxConnections int // per worker; worker selection skips a worker that has reached it. 0: no limit

	// For shared.rules.
	Method      string
	Client      netip.Addr
	Port        int  // of the listener that the client came to
	HTTPS       bool // it came by https
	Certificate bool // it has shown a valid one

	host     string // see hostOf
	tried    []*Node
	narrowed *group   // memory for Table.narrow
	matched  *Matched // nil: Match was not called
}

// NewFacts returns the facts of a request. host is the value of the header Host (or :authority),
// "" if there is none. It allocates only for a host with capital letters and for an IPv6 address.
func NewFacts(host string, path Path, cookies []string) Facts {
	f := Facts{Path: path}
	f.Reuse(host, cookies, nil)
	return f
}

// Reuse makes f the facts of another request, and allocates nothing. f.Path must have its path
// already, by Path.Parse. A host that must be written differently is appended to scratch, which is
// returned.
//
// f and the decisions made with it are valid until somebody overwrites scratch, or the memory of
// host, cookies or path. This package keeps nothing of it after Decide.
func (f *Facts) Reuse(host string, cookies []string, scratch []byte) []byte {
	clear(f.tried)
	f.Cookies, f.tried = cookies, f.tried[:0]
	f.host, scratch = hostOf(host, scratch)
	return scratch
}

// Avoid keeps later decisions for this request away from n, even if n is the session's own worker.
func (f *Facts) Avoid(n *Node) {
	f.tried = append(f.tried, n)
}
