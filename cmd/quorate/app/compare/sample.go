// Package compare implements `quorate compare`, which sends the same requests to two proxies and
// reports how their responses differ.
//
//	accesslog.go, httpd.go  derive requests from an access log and from an httpd configuration
//	sample.go               keeps a bounded selection of them
//	contexts.go             adds requests for the contexts that workers have registered
//	client.go               sends one request to one proxy
//	differences.go          compares two responses
//	repetition.go           repeats a request to tell differences from values that vary
//	intended.go             recognizes the differences that a migration creates on purpose
//	rules.go                finds the rules of the new proxy that apply to a request
//	run.go, report.go       send all requests, and group and print the differences
package compare

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
)

// A Request is sent to both proxies.
type Request struct {
	Method string `json:"method"`
	Host   string `json:"host"`   // the Host header and the TLS server name; never an address to connect to
	Target string `json:"target"` // path and query, in printable ASCII
}

// maxTargetBytes is httpd's default limit for the request line.
const maxTargetBytes = 8190

var hostPattern = regexp.MustCompile(`^(\w[\w.-]*|\[[0-9a-f:.]+\])$`)

// HostName returns a host in lower case and without its port, or "" if the host is invalid.
func HostName(host string) string {
	if _, port, err := net.SplitHostPort(host); err == nil {
		host = strings.TrimSuffix(host, ":"+port)
	}
	if host = strings.ToLower(host); len(host) > 255 || !hostPattern.MatchString(host) {
		return ""
	}
	return host
}

// unsafeInPath lists the printable characters that a path must encode.
const unsafeInPath = `#?"<>\^{|}`

// escape percent-encodes the bytes that cannot appear in a request line, and those listed in also.
func escape(target, also string) string {
	var b strings.Builder
	b.Grow(len(target))
	for _, c := range []byte(target) {
		if c <= ' ' || c >= 0x7f || strings.IndexByte(also, c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// A Sample keeps at most Max distinct requests out of any number, in bounded memory. Every host and
// top-level directory gets an equal share, and within that every path, so that a million product
// pages cannot displace the only request for /admin/. The same input yields the same sample.
type Sample struct {
	Max     int
	Dropped bool // there were more than Max distinct requests

	hashes map[Request]uint64
}

// Add offers a request to the sample.
func (s *Sample) Add(r Request) {
	if _, known := s.hashes[r]; known || len(r.Target) > maxTargetBytes {
		return
	} else if s.hashes == nil {
		s.hashes = map[Request]uint64{}
	}
	r.Method, r.Host = strings.Clone(r.Method), strings.Clone(r.Host) // do not retain the log line
	h := fnv.New64a()
	h.Write([]byte(r.Target + r.Method + r.Host))
	if s.hashes[r] = h.Sum64(); len(s.hashes)/4 > s.Max {
		s.shrink(s.Max)
	}
}

// shrink reduces the sample to n requests.
func (s *Sample) shrink(n int) {
	if len(s.hashes) <= n {
		return
	}
	type ranked struct {
		Request
		hash uint64
		turn int
	}
	all := make([]*ranked, 0, len(s.hashes))
	for r, hash := range s.hashes {
		all = append(all, &ranked{r, hash, 0})
	}
	byTurn := func(a, b *ranked) int { return cmp.Or(a.turn-b.turn, cmp.Compare(a.hash, b.hash)) }
	slices.SortFunc(all, byTurn)
	for _, byDirectory := range []bool{false, true} {
		turns := map[[2]string]int{}
		for _, r := range all {
			path, _, _ := strings.Cut(r.Target, "?")
			if byDirectory {
				path = path[:1+strings.IndexByte(path[1:], '/')]
			}
			r.turn = turns[[2]string{r.Host, path}]
			turns[[2]string{r.Host, path}]++
		}
		slices.SortFunc(all, byTurn)
	}
	for _, r := range all[n:] {
		delete(s.hashes, r.Request)
	}
	s.Dropped = true
}

// Merge returns the distinct requests of two samples with the same Max, and at most that many. Each
// sample gets half of the places, and those that the other one does not need.
func Merge(a, b *Sample) []Request {
	maps.DeleteFunc(b.hashes, func(r Request, _ uint64) bool { _, both := a.hashes[r]; return both })
	a.shrink(max((a.Max+1)/2, a.Max-len(b.hashes)))
	b.shrink(a.Max - len(a.hashes))
	all := slices.AppendSeq(slices.Collect(maps.Keys(a.hashes)), maps.Keys(b.hashes))
	slices.SortFunc(all, byTarget)
	return all
}

func byTarget(x, y Request) int {
	return cmp.Or(cmp.Compare(x.Target, y.Target), cmp.Compare(x.Host, y.Host), cmp.Compare(x.Method, y.Method))
}
