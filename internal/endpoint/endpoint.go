// Package endpoint provides typed declarations of HTTP endpoints. Package admin declares each
// endpoint of the admin API once. Its router, its clients and its OpenAPI description are all
// derived from that declaration.
//
// A request is a struct. The tags of a field say where its value travels:
//
//	json:"reason"             a field of the JSON body
//	path:"route"              the wildcard {route} of the path
//	query:"limit"             a query parameter
//	header:"Last-Event-ID"    a request header
//	body:"application/yaml"   the whole body, as a []byte; the tag lists its media types
//
// A field outside the JSON body also needs the tag json:"-". The tag required:"true" marks a value
// that the handler rejects if it is missing. A query parameter can also have the tags min, max and
// enum, which DecodeQuery enforces.
package endpoint

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"time"
)

// A Spec holds the properties of an endpoint, apart from its types.
type Spec struct {
	Name   string // the name of the variable that declares the endpoint
	Method string // GET includes HEAD
	Path   string // can have one wildcard, such as {route}

	Role       string // the lowest role that may call the endpoint
	DryRunRole string // the lowest role that may call it with dry_run=true; empty if it has no dry run
	// AdmitsDeploy marks a change that a token with the deploy role may request for its own balancer. Such a
	// token can call no other change, not even as a dry run.
	AdmitsDeploy bool

	// Local marks a change that concerns only the responding replica. All other changes, and their
	// dry runs, need a quorum.
	Local bool
	// ChangesMembers marks a change of the Raft members. Unlike the others, it is possible while a member holds
	// up the raise of an old log schema.
	ChangesMembers bool
	// Exclusive marks a query that gets 409 while another request to the same endpoint is running.
	Exclusive bool

	Timeout    time.Duration // limits reading the state and committing the change; 0 selects the default
	MaxBody    int64         // limits the request body, in bytes; 0 selects DefaultMaxBody
	StreamBody bool          // the handler reads the request body itself

	MediaType   string // of a successful response that the handler writes itself; empty for JSON
	Unavailable any    // a value of the type of a 503 response, if that is not Error
}

// DefaultMaxBody is the size limit of a request body, unless the endpoint has its own.
const DefaultMaxBody = 64 << 10

// FormatLimit formats the size limit of a body, as in "64 KiB".
func FormatLimit(bytes int64) string {
	if bytes%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d KiB", bytes>>10)
}

// Pattern returns the method and the path, in the syntax of http.ServeMux.
func (s Spec) Pattern() string { return s.Method + " " + s.Path }

// Changes reports whether the endpoint can change something.
func (s Spec) Changes() bool { return s.Method != http.MethodGet }

// NeedsQuorum reports whether the endpoint fails unless a quorum has confirmed the state.
func (s Spec) NeedsQuorum() bool { return s.Changes() && !s.Local }

// An Endpoint declares an operation with the request type Q and the response type R.
type Endpoint[Q, R any] Spec

// None is the type of a request without parameters, and of a response without fields or that is not JSON.
type None struct{}

// A Description is an Endpoint with its types as values, so that a list can hold different endpoints.
type Description struct {
	Spec
	Request, Response reflect.Type
}

// Describe returns the Description of e.
func (e Endpoint[Q, R]) Describe() Description {
	return Description{Spec: Spec(e), Request: reflect.TypeFor[Q](), Response: reflect.TypeFor[R]()}
}

// A Client sends requests to a server.
type Client interface {
	// Do returns the body of a response with status 200. Any other response is an error.
	Do(ctx context.Context, r Request) ([]byte, error)
}

// Call sends a request, and returns the response both decoded and as it was received.
func (e Endpoint[Q, R]) Call(ctx context.Context, client Client, q Q) (response R, raw []byte, err error) {
	raw, err = client.Do(ctx, e.Request(q))
	if err != nil {
		return response, nil, err
	}
	if err := json.Unmarshal(raw, &response); err != nil {
		return response, nil, fmt.Errorf("invalid response to %s: %w", Spec(e).Pattern(), err)
	}
	return response, raw, nil
}
