package tracing

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"time"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

const (
	protobufType     = "application/x-protobuf"
	maxResponseBytes = 64 << 10
	maxRetryAfter    = time.Minute
)

// A result is the outcome of sending an export once.
type result struct {
	err      error  // nil if the collector has accepted every span
	rejected int64  // the number of spans that a partial success reports
	warning  string // the message of a collector that has accepted every span

	temporary  bool          // the export can be sent again
	retryAfter time.Duration // the pause that the collector has requested
}

// accepted returns how many of the spans that were sent the collector has accepted.
func (r result) accepted(sent int) int {
	if r.err != nil && r.rejected == 0 {
		return 0
	}
	return int(max(0, int64(sent)-r.rejected))
}

// readResponse interprets the response to an export.
func readResponse(res *http.Response, now time.Time) result {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBytes))
	mediaType, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type"))
	if mediaType == "application/protobuf" {
		mediaType = protobufType
	}
	switch res.StatusCode {
	case 200, 202, 204:
		if err != nil { // a retry could duplicate the spans
			return result{err: fmt.Errorf("read the collector's response: %w", err)}
		}
		return successResult(mediaType, body)
	case 429, 502, 503, 504:
		return result{err: statusError(res.StatusCode, mediaType, body), temporary: true, retryAfter: retryAfter(res.Header, now)}
	}
	return result{err: statusError(res.StatusCode, mediaType, body)}
}

// successResult interprets the body of a response with a status that means success.
func successResult(mediaType string, body []byte) result {
	partial, err := decodeResponse(mediaType, body)
	if err != nil {
		return result{err: fmt.Errorf("the response is not OTLP: %w", err)}
	}
	rejected, message := partial.GetRejectedSpans(), partial.GetErrorMessage()
	if rejected > 0 {
		return result{err: fmt.Errorf("the collector rejected %d of the spans%s", rejected, messageSuffix(message)), rejected: rejected}
	}
	return result{warning: valid(message)}
}

// decodeResponse returns the partial success of an export response, or nil if it has none. OTLP
// requires the encoding of the request, but an empty body or the JSON encoding has a clear meaning too.
func decodeResponse(mediaType string, body []byte) (*collector.ExportTracePartialSuccess, error) {
	var response collector.ExportTraceServiceResponse
	var err error
	switch {
	case len(body) == 0 && mediaType != "text/html":
	case mediaType == protobufType:
		err = proto.Unmarshal(body, &response)
	case mediaType == "application/json":
		err = protojson.Unmarshal(body, &response) // rejects the members that any other web service would send
	default:
		return nil, fmt.Errorf("its Content-Type is %q instead of %s", valid(mediaType), protobufType)
	}
	if err != nil { // its text can quote the body
		return nil, errors.New("its body is not an export response")
	}
	return response.PartialSuccess, nil
}

// statusError describes a failed export, with the message of the google.rpc.Status in its body.
func statusError(code int, mediaType string, body []byte) error {
	var status collector.ExportTracePartialSuccess // has the layout of a Status, whose own type needs another module
	if mediaType != protobufType || proto.Unmarshal(body, &status) != nil {
		status.Reset()
	}
	return fmt.Errorf("the collector responded with status %d%s", code, messageSuffix(status.ErrorMessage))
}

// messageSuffix formats a collector's message for the end of an error.
func messageSuffix(message string) string {
	if message == "" {
		return ""
	}
	return ": " + strconv.Quote(valid(message))
}

// retryAfter returns the pause that Retry-After requests, in seconds or as a date. A date counts from
// the response's Date, because the collector's clock can differ from the replica's.
func retryAfter(h http.Header, now time.Time) time.Duration {
	value := h.Get("Retry-After")
	until, err := http.ParseTime(value)
	if err != nil {
		seconds, _ := strconv.ParseUint(value, 10, 32) // 0 if invalid, and the maximum if too large
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date
	}
	return min(max(until.Sub(now), 0), maxRetryAfter)
}
