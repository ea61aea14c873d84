package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/quorate/quorate/internal/endpoint"
)

// InvalidRequestError reports an invalid request. The response has status 400 and names the invalid
// parameter or field.
type InvalidRequestError struct {
	Field string // empty if the error concerns the whole body
	Line  int    // the line of a configuration; 0 if it is unknown, or Err has it
	Err   error
}

func (w InvalidRequestError) Error() string { return w.Err.Error() }

func (w InvalidRequestError) Unwrap() error { return w.Err }

func InvalidField(field, format string, args ...any) error {
	return InvalidRequestError{Field: field, Err: fmt.Errorf(format, args...)}
}

// Refused is the error for a change that the cluster rejected.
type Refused struct {
	Detail  string
	Hint    string // suggested remedy; optional
	Unknown bool   // the replica does not exist
}

func (r *Refused) Error() string { return r.Detail }

// EarliestMoment returns the start of the history if err reports a point in time before it, and ""
// otherwise.
func EarliestMoment(err error) string {
	var early interface{ EarliestMoment() string }
	if errors.As(err, &early) {
		return early.EarliestMoment()
	}
	return ""
}

// ErrorResponse returns the response for any error of a handler or a callback.
func ErrorResponse(err error) *endpoint.Error {
	if response, ok := errors.AsType[*endpoint.Error](err); ok {
		return response
	}
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return endpoint.Errorf(endpoint.BodyTooLarge, "the request body exceeds this endpoint's limit of %s", endpoint.FormatLimit(tooLarge.Limit))
	}
	code := endpoint.Unavailable
	var field, hint string
	invalid, isInvalid := errors.AsType[InvalidRequestError](err)
	parameter, isParameter := errors.AsType[*endpoint.ParameterError](err)
	refusal, isRefusal := errors.AsType[*Refused](err)
	switch {
	case isInvalid:
		code, field = endpoint.InvalidRequest, invalid.Field
	case isParameter:
		code, field = endpoint.InvalidRequest, parameter.Name
	case isRefusal && refusal.Unknown:
		code, hint = endpoint.NotFound, refusal.Hint
	case isRefusal:
		code, hint = endpoint.Refused, refusal.Hint
	case EarliestMoment(err) != "":
		code = endpoint.BeforeHistory
	}
	if own := endpoint.CodeOf(err); own != "" {
		code = own
	}
	response := endpoint.Errorf(code, "%v", err).In(field)
	response.Hint, response.Earliest = hint, EarliestMoment(err)
	response.Line = invalid.Line
	return response
}

// ThereAre formats the known names for a "not found" error message. If there are no names, it
// returns its first argument.
func ThereAre(none string, names []string) string {
	const limit = 10
	switch {
	case len(names) == 0:
		return none
	case len(names) > limit:
		return "known names: " + strings.Join(names[:limit], ", ") + " and more"
	}
	return "known names: " + strings.Join(names, ", ")
}

// MaxReason is the longest reason, in bytes, that the Raft log accepts.
const MaxReason = 1024

// checkReason returns an error unless reason is a single line within the length limit.
func checkReason(reason string) error {
	switch {
	case len(reason) > MaxReason:
		return InvalidField("reason", "the reason is %d bytes long; the limit is %d bytes", len(reason), MaxReason)
	case strings.ContainsFunc(reason, unicode.IsControl):
		return InvalidField("reason", "the reason must be one line without control characters")
	}
	return nil
}

// UnavailableAs returns the response for err, with the given summary if its status is 503. It
// returns nil if err is nil.
func UnavailableAs(summary string, err error) error {
	if err == nil {
		return nil
	}
	response := ErrorResponse(err)
	if response.Code.Status() == http.StatusServiceUnavailable {
		response.Summary = summary
	}
	return response
}

// HistoryError returns the response for the error of a query against the history, or nil.
func HistoryError(err error) error { return UnavailableAs("history not readable", err) }
