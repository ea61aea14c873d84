package endpoint

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// Error is the body of an error response.
type Error struct {
	Code    Code   `json:"code"`   // the stable [error code](#errors); new codes can be added
	Detail  string `json:"detail"` // the explanation for people
	Summary string `json:"error"`  // a short phrase for people, such as "not found"
	Field   string `json:"field"`  // the invalid parameter or field of the request, if any
	Hint    string `json:"hint"`   // a suggested remedy, if any

	Earliest string   `json:"earliest,omitempty"` // for the code `before_history`: the start of the history
	Line     int      `json:"line,omitempty"`     // the invalid line of a configuration, unless `detail` lists several errors with their lines
	Notes    []string `json:"notes,omitempty"`    // further lines for people, such as where each replica has looked for a request ID

	Unconfirmed []string `json:"unconfirmed,omitempty"` // for the code `purge_unconfirmed`: the replicas that have not confirmed the purge
}

func (e *Error) Error() string { return e.Detail }

// Errorf returns an Error with the usual summary of its code.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Summary: code.kind().Summary, Detail: fmt.Sprintf(format, args...)}
}

// In sets the field that the error concerns, and returns e.
func (e *Error) In(field string) *Error {
	e.Field = field
	return e
}

// A Code identifies a kind of error.
type Code string

// The codes. Kinds describes them.
const (
	InvalidRequest    Code = "invalid_request"
	UnknownParameter  Code = "unknown_parameter"
	UnknownField      Code = "unknown_field"
	BodyTooLarge      Code = "body_too_large"
	MaskedSecret      Code = "masked_secret"
	Unauthorized      Code = "unauthorized"
	TokenUnverified   Code = "token_unverified"
	Forbidden         Code = "forbidden"
	NotFound          Code = "not_found"
	UnknownEndpoint   Code = "unknown_endpoint"
	MethodNotAllowed  Code = "method_not_allowed"
	Refused           Code = "refused"
	SettingsChanged   Code = "settings_changed"
	IncompleteRestore Code = "incomplete_restore"
	ProfileRunning    Code = "profile_running"
	HostRejected      Code = "host_rejected"
	Unavailable       Code = "unavailable"
	NoQuorum          Code = "no_quorum"
	OutcomeUnknown    Code = "outcome_unknown"
	PurgeUnconfirmed  Code = "purge_unconfirmed"
	BeforeHistory     Code = "before_history"
)

// A Kind describes the errors with one code.
type Kind struct {
	Code    Code
	Status  int
	Summary string // the usual value of Error.Summary
	Meaning string // in Markdown, for the manual
}

// Kinds lists all codes. The first one with each status is the most general.
var Kinds = []Kind{
	{InvalidRequest, http.StatusBadRequest, "bad request", "The request is invalid"},
	{UnknownParameter, http.StatusBadRequest, "bad request", "The request has a query parameter that the endpoint does not accept"},
	{UnknownField, http.StatusBadRequest, "bad request", "The JSON body has a field that the endpoint does not accept"},
	{BodyTooLarge, http.StatusBadRequest, "bad request", "The body exceeds the endpoint's limit"},
	{MaskedSecret, http.StatusBadRequest, "bad request", "The settings have `*` in place of a secret"},
	{Unauthorized, http.StatusUnauthorized, "unauthorized", "The token is missing, unknown or expired, or its role is too low"},
	{TokenUnverified, http.StatusUnauthorized, "unauthorized", "The replica does not know the token, but is not ready and may lack the cluster's tokens. Try again later"},
	{Forbidden, http.StatusForbidden, "forbidden", "The client's network is not allowed, a local user can only view, the request is cross-site, `X-Quorate-Request` is missing, or the change is outside the balancer of a `deploy` token"},
	{NotFound, http.StatusNotFound, "not found", "The worker, application, replica or other object does not exist"},
	{UnknownEndpoint, http.StatusNotFound, "not found", "No endpoint has the path"},
	{MethodNotAllowed, http.StatusMethodNotAllowed, "method not allowed", "The path does not support the method. The `Allow` header lists the supported ones"},
	{Refused, http.StatusConflict, "refused", "The change was rejected, and `detail` gives the reason"},
	{SettingsChanged, http.StatusConflict, "refused", "The shared settings have changed since `if_index`"},
	{IncompleteRestore, http.StatusConflict, "incomplete", "A concurrent change made the cluster reject a part of the backup"},
	{ProfileRunning, http.StatusConflict, "refused", "The replica is already recording a profile of that kind"},
	{HostRejected, http.StatusMisdirectedRequest, "asked by a name", "The `Host` header is [not accepted](security.md#cross-site-request-forgery-and-dns-rebinding)"},
	{Unavailable, http.StatusServiceUnavailable, "not available", "The request cannot be served now. A change may have been applied in part"},
	{NoQuorum, http.StatusServiceUnavailable, "not agreed", "No quorum has confirmed this replica's state. Nothing was changed"},
	{OutcomeUnknown, http.StatusServiceUnavailable, "not agreed", "The change was not confirmed in time, so it may or may not have been applied"},
	{PurgeUnconfirmed, http.StatusServiceUnavailable, "not confirmed", "The purge is recorded, but the replicas in `unconfirmed` may not have applied it yet"},
	{BeforeHistory, http.StatusServiceUnavailable, "history not readable", "The point in time is too old. `earliest` gives the start of the history"},
}

func (c Code) kind() Kind {
	i := slices.IndexFunc(Kinds, func(k Kind) bool { return k.Code == c })
	if i < 0 {
		panic("endpoint: the code " + string(c) + " is not in Kinds")
	}
	return Kinds[i]
}

// Status returns the status code of the responses with the code c, which must be in Kinds.
func (c Code) Status() int { return c.kind().Status }

// WithCode returns an error that wraps err, and whose response has the given code.
func WithCode(err error, code Code) error { return codedError{err, code} }

type codedError struct {
	error
	code Code
}

func (e codedError) Unwrap() error { return e.error }

// CodeOf returns the code of the first error in err's tree that has one, or "".
func CodeOf(err error) Code {
	if coded, ok := errors.AsType[hasCode](err); ok {
		return coded.errorCode()
	}
	return ""
}

type hasCode interface {
	error
	errorCode() Code
}

func (e codedError) errorCode() Code { return e.code }
func (e *Error) errorCode() Code     { return e.Code }
