package accesslog

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// ProtocolTCP is the Protocol of a connection to a TCP listener, which has no method, host or path.
const ProtocolTCP = "TCP"

// A Record describes a completed request. Its strings can alias buffers that are reused, because
// Log.Write does not retain them.
type Record struct {
	Time                                        time.Time // the start of the request
	Listener, Client, Host, Method, Path, Query string    // Query excludes the "?"
	Protocol                                    string    // such as "HTTP/1.1"
	Status                                      int       // 499 if the client disconnected before the response
	BytesIn, BytesOut                           int64
	Duration, Connect, Response                 time.Duration // total time, dial time and time to first byte; negative if not measured
	Queue                                       time.Duration // the time spent in queues; 0 if there was none
	Balancer, Context, Worker                   string
	RouteWanted                                 string // the route in the client's session ID
	RouteChanged                                bool   // the session failed over to another worker
	Attempts                                    int
	ClosedBy                                    string // "client", "worker" or "quorate"; "" on normal completion
	Index                                       uint64 // the Raft log index of the state used for routing
	RequestID, Error                            string
	TraceID                                     string // in hexadecimal; "" while tracing is disabled
	GRPCStatus                                  string // the grpc-status of a gRPC call, in decimal; otherwise ""
	Cache, CacheReason                          string // what the response cache has done, and why; "" without a rule for it
	UserAgent, Referer                          string

	Target                            string // the request target as received
	Unread                            string // the raw bytes of an unparsable request
	Authorization, ForwardedFor       string // request header values; only the user name in Authorization is logged
	ServerName, TLSVersion, TLSCipher string // TLS details of the client connection
	User                              string // the user that quorate authenticated

	// The remaining fields are used only by formats in httpd's syntax.
	RequestHeaders, ResponseHeaders string // header lines in HTTP/1.1 syntax; see Log.NeedsResponseHeaders
	HeaderBytesIn, HeaderBytesOut   int64
	Peer, Local                     netip.Addr // the ends of the client connection
	PeerPort                        uint16
	Aborted, KeepAlive              bool // the response is incomplete; the connection stays open

	Outcome outcome.Kind // if unknown, the status code decides
}

// failed reports whether the request failed or has an error to explain, which exempts it from sampling.
func (r *Record) failed() bool {
	return cmp.Or(r.Outcome, outcome.OfStatus(r.Status)).FailsUser() || r.Error != ""
}

// A formatter holds the buffers for formatting one record at a time. It caches the formatted time,
// so it must always be used with the same format.
type formatter struct {
	b       []byte
	second  int64  // the Unix time that the stamp field represents
	stamp   []byte // the cached timestamp, such as "2026-11-24T21:09:40"
	login   []byte // scratch space for basicAuthUser
	scratch []byte // scratch space for the decoded path
}

// appendSecond appends t, truncated to seconds. The text is cached for later records in the same
// second.
func (n *formatter) appendSecond(b []byte, t time.Time, zone *time.Location, layout string) []byte {
	if s := t.Unix(); s != n.second || len(n.stamp) == 0 {
		n.second = s
		n.stamp = time.Unix(s, 0).In(zone).AppendFormat(n.stamp[:0], layout)
	}
	return append(b, n.stamp...)
}

// appendTime appends t in UTC with 3 or 6 fractional digits.
func (n *formatter) appendTime(b []byte, t time.Time, digits int) []byte {
	b = append(n.appendSecond(b, t, time.UTC, "2006-01-02T15:04:05"), '.')
	part := t.Nanosecond() / 1000
	if digits == 3 {
		part /= 1000
	}
	return append(bytesconv.AppendDigits(b, uint32(part), digits), 'Z')
}
