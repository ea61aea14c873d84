// Package accesslog writes the access log: one line per request, without ever blocking the request.
//
// This package formats the lines, and package internal/logwriter buffers and writes them. A
// line reaches the output within 100 ms, or as soon as 512 KiB are due. Lines appear in the order
// in which their requests completed.
//
// # JSON
//
// Each line is one object, with its keys in this order:
//
//	{"time":"2026-11-24T21:09:40.123456Z","listener":"0.0.0.0:8080","client":"10.0.0.7",
//	"host":"shop.example","method":"GET","path":"/cart","query":"id=1","protocol":"HTTP/1.1",
//	"status":200,"bytes_in":310,"bytes_out":14512,"duration":0.038120,"queue_duration":0.001200,
//	"connect_duration":0.000310,"response_duration":0.036002,"balancer":"b","context":"/cart",
//	"worker":"app-1","route_wanted":"app-4","route_changed":true,"attempts":1,
//	"closed_by":"client","index":8412,"request_id":"01JDG7","trace_id":"4bf9","error":"..."}
//
// time is the start of the request in UTC, and durations are in seconds; both are truncated to
// microseconds. Empty strings and durations that were not measured are omitted, so "" and null
// never appear. Numbers and route_changed are always present, even if 0 or false, so that they can
// be summed and filtered without a default. The optional fields of Config.Fields, such as
// user_agent and referer, come last.
//
// Every line is valid JSON and valid UTF-8, whatever the client sent. An invalid byte becomes
// U+FFFD. Control characters, DEL, U+0080 to U+009F and bidirectional controls are escaped, so that
// a log cannot inject commands into a terminal. All other characters are written unchanged.
//
// # Text
//
// The text format is human-readable. Anything unusual about a request follows in parentheses:
//
//	2026-11-24T21:09:40.123Z 10.0.0.7 GET shop.example/cart?id=1 200 14.2 KiB 38ms app-1
//	2026-11-24T21:09:41.007Z 10.0.0.7 GET shop.example/ 502 51 B 3.0s app-2 (moved from app-4, 2 attempts, closed by worker, read response: EOF, request 01JDG7)
//
// A missing value is written as a hyphen. Strings are escaped as in JSON.
//
// # httpd
//
// The formats common, combined and vhost_combined, and any format string that package
// internal/logformat accepts, are for tools that parse Apache httpd's logs:
//
//	10.0.0.7 - - [24/Nov/2026:21:09:40 +0000] "GET /cart?id=1 HTTP/1.1" 200 14512 "https://shop.example/" "Mozilla/5.0"
//
// # Sampling
//
// Config.Sample is the probability that a request is logged. Requests with a status of 500 or
// above, or with an error, are always logged. A sampled log is therefore biased: take counts from
// the metrics.
//
// # Output errors
//
// A failed write is reported once in the process log. New lines are buffered meanwhile, up to 4
// MiB. Lines beyond that are dropped, counted (see Log.Dropped) and reported once a minute.
//
// The Go runtime terminates a process that writes to standard output after the reader has exited
// (see SIGPIPE in package os/signal). If main calls signal.Ignore(syscall.SIGPIPE), that write
// fails like any other instead.
package accesslog
