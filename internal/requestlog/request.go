// Package requestlog keeps a replica's recent requests in a fixed amount of memory, and searches them and the access log.
// Its records contain no query string, path parameter, cookie or other header, apart from the host.
package requestlog

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// A Request describes one client request. It is also the format of the admin API.
type Request struct {
	ID       string    `json:"id"`                 // the request ID
	Time     time.Time `json:"time"`               // when the request headers were complete
	Replica  string    `json:"replica"`            // the replica that received the request
	Listener string    `json:"listener"`           // the listener that received it
	Protocol string    `json:"protocol,omitempty"` // the client's HTTP version, or `TCP` for a [connection](tcp.md)
	Client   string    `json:"client"`             // the client's address
	Method   string    `json:"method"`             // the request method
	Host     string    `json:"host"`               // the requested host
	Path     string    `json:"path"`               // the requested path

	Status   int     `json:"status"`                   // the status code; 499 if the client disconnected first, and 0 while in flight
	Duration Seconds `json:"duration"`                 // the duration, or the age while in flight
	Queued   Seconds `json:"queue_duration,omitempty"` // how long a completed request has waited for a worker or a free slot
	Waiting  string  `json:"waiting,omitempty"`        // what a request in flight is waiting for
	ClosedBy string  `json:"closed_by,omitempty"`      // `client`, `worker` or `quorate`, unless a worker's response was complete
	Error    string  `json:"error,omitempty"`          // why the request failed, as in the [access log](logging.md#access-log)
	BytesIn  int64   `json:"bytes_in"`                 // the body bytes from the client
	BytesOut int64   `json:"bytes_out"`                // the body bytes to the client

	Index        uint64    `json:"index"`                   // the log index of the routing state; 0 if the request was refused before routing
	Balancer     string    `json:"balancer,omitempty"`      // the balancer that served it
	Context      string    `json:"context,omitempty"`       // the context path of the application
	Site         string    `json:"site,omitempty"`          // the host name in the application's [identity](sites.md#naming-an-application)
	Worker       string    `json:"worker,omitempty"`        // the worker that served it
	SessionRoute string    `json:"session_route,omitempty"` // the route in its session ID, if that is a known worker
	Attempts     []Attempt `json:"attempts,omitempty"`      // the calls to workers and authentication services, in order
	TraceID      string    `json:"trace_id,omitempty"`      // the ID of its [trace](tracing.md)

	Cache       string `json:"cache,omitempty"`        // what the [cache](cache.md#seeing-what-the-cache-does) has done, such as `hit` or `miss`
	CacheReason string `json:"cache_reason,omitempty"` // why it has not stored the response, or has sent a stale one

	HTTPS    bool `json:"https,omitempty"`    // the client used HTTPS
	Failover bool `json:"failover,omitempty"` // the session belongs to another worker
	Stream   bool `json:"stream,omitempty"`   // a tunnel or an event stream, whose duration is not a latency
	Exempt   bool `json:"exempt,omitempty"`   // a rule [exempts](monitoring.md#expected-failures) it from the judgement

	Kind outcome.Kind `json:"outcome,omitempty"` // how it [ended](monitoring.md#outcomes); absent in flight, or if that was not recorded

	GRPCStatus string `json:"-"` // the grpc-status that was sent with status 200, if any; for spans
}

// An Attempt is a request to a worker, or to an authentication service if Worker is empty.
type Attempt struct {
	Worker   string  `json:"worker,omitempty"`   // the worker; absent for an authentication service
	Address  string  `json:"address,omitempty"`  // the address that was called
	Start    Seconds `json:"start"`              // seconds from the start of the request to that of the attempt
	Duration Seconds `json:"duration"`           // the duration of the attempt
	Connect  Seconds `json:"connect,omitempty"`  // the time spent waiting for a connection
	Response Seconds `json:"response,omitempty"` // the time from sending the request to the first response byte
	Status   int     `json:"status,omitempty"`   // the status code of the response, if there was one
	Error    string  `json:"error,omitempty"`    // why the attempt failed
	Span     uint64  `json:"-"`                  // the ID of the client span, if the request is traced
}

// Seconds is a duration that appears in JSON as a number of seconds.
type Seconds time.Duration

func (s Seconds) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, time.Duration(s).Seconds(), 'f', 6, 64), nil
}

func (s *Seconds) UnmarshalJSON(text []byte) error {
	var v float64
	err := json.Unmarshal(text, &v)
	*s = Seconds(math.Round(v * float64(time.Second)))
	return err
}

// String formats s as in "0.4ms", "38ms" or "1.2s".
func (s Seconds) String() string {
	switch d := time.Duration(s); {
	case d < 10*time.Millisecond:
		return strconv.FormatFloat(d.Seconds()*1000, 'f', 1, 64) + "ms"
	case d < time.Second:
		return d.Truncate(time.Millisecond).String()
	case d < time.Minute:
		return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) + "s"
	default:
		return d.Truncate(time.Second).String()
	}
}

// IsExcused reports whether the request has failed, but a rule keeps that from counting against its application.
func (r *Request) IsExcused() bool { return r.Exempt && r.Kind.BlamesWorker() }

// End returns when the request was complete.
func (r *Request) End() time.Time { return r.Time.Add(time.Duration(r.Duration)) }

// Limits of a record. An ID, a client, a method and a host of the maximum length leave 40 bytes of
// maxText for the path, and usual ones about 200.
const (
	maxText     = 256
	maxID       = 64
	maxName     = 48 // of a client
	maxMethod   = 16
	maxHost     = 80
	maxError    = 200
	maxAttempts = 4 // the first three and the last
	ellipsis    = "…"
)

// SafeHost returns a Host header without credentials, which an invalid one can contain.
func SafeHost(host string) string {
	if strings.IndexByte(host, '@') >= 0 {
		return host[strings.LastIndexByte(host, '@')+1:]
	}
	return host
}

// AppendSafePath appends the path of a request target, up to a total length of limit. It omits the
// authority, the query and all path parameters, because ;jsessionid= is a credential.
func AppendSafePath(to []byte, target string, limit int) []byte {
	if !strings.HasPrefix(target, "/") && target != "*" {
		target, _, _ = strings.Cut(target, "?")
		_, rest, _ := strings.Cut(target, "://")
		if target = ""; strings.Contains(rest, "/") {
			target = rest[strings.IndexByte(rest, '/'):]
		}
	}
	for {
		i := parameterStart(target)
		if i == len(target) || target[i] == '?' || target[i] == '#' {
			return appendShort(to, target[:i], limit-len(to))
		} else if room := limit - len(to) - len(ellipsis); i > room {
			return append(append(to, prefix(target, room)...), ellipsis...)
		}
		to, target = append(to, target[:i]...), target[i:]
		next := strings.IndexAny(target, "/?#")
		if next < 0 {
			return to
		}
		target = target[next:]
	}
}

var startsParameter = [256]bool{';': true, '?': true, '#': true, '%': true}

// parameterStart returns the index of the first semicolon, even an encoded one, of the query or fragment, or len(path).
func parameterStart(path string) int {
	for i := range len(path) {
		if c := path[i]; startsParameter[c] && (c != '%' || (len(path) > i+2 && path[i+1] == '3' && path[i+2]|0x20 == 'b')) {
			return i
		}
	}
	return len(path)
}

// appendShort appends at most limit bytes of s, which end with an ellipsis if s is longer.
func appendShort(to []byte, s string, limit int) []byte {
	if len(s) <= limit {
		return append(to, s...)
	}
	return append(append(to, prefix(s, limit-len(ellipsis))...), ellipsis...)
}

// prefix returns at most n bytes of s, without splitting a character.
func prefix(s string, n int) string {
	for n = max(n, 0); n > 0 && n < len(s) && !utf8.RuneStart(s[n]); {
		n--
	}
	return s[:min(n, len(s))]
}

// shortCopy returns a copy of at most limit bytes of s.
func shortCopy(s string, limit int) string { return string(appendShort(nil, s, limit)) }

// Safe returns a copy of r without secrets and within the limits of a record. It shares no memory with r.
func (r *Request) Safe() Request {
	var s slot
	s.set(r)
	return s.clone()
}
