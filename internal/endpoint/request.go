package endpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
)

// A Request is a request for an endpoint. It can be sent any number of times.
type Request struct {
	Spec
	Target string // the path and the query
	DryRun bool

	value reflect.Value // of the endpoint's request type
}

// DryRunParameter is the query parameter that makes an endpoint report a change without making it.
const DryRunParameter = "dry_run"

// Request returns the Request with the values of q.
func (e Endpoint[Q, R]) Request(q Q) Request {
	value, name := reflect.ValueOf(q), ""
	for _, f := range FieldsIn(value.Type(), InPath) {
		name = f.of(value).String()
	}
	query := EncodeQuery(q)
	return Request{Spec: Spec(e), Target: URL(e.Path, name, query), DryRun: query.Has(DryRunParameter), value: value}
}

// String returns the method and the target, as in "POST /api/v1/transfer?to=lb2".
func (r Request) String() string { return r.Method + " " + r.Target }

// HTTP returns the HTTP request for the server with the given base URL, which has no trailing slash.
func (r Request) HTTP(ctx context.Context, base string) (*http.Request, error) {
	body, mediaType, err := r.body()
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, base+r.Target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if len(body) > 0 {
		request.Header.Set("Content-Type", mediaType)
	}
	for _, f := range FieldsIn(r.value.Type(), InHeader) {
		if text := f.of(r.value).String(); text != "" {
			request.Header.Set(f.Name, text)
		}
	}
	return request, nil
}

func (r Request) body() (body []byte, mediaType string, err error) {
	for _, f := range Fields(r.value.Type()) {
		switch f.In {
		case InBody:
			mediaType, _, _ = strings.Cut(f.Name, ",")
			return f.of(r.value).Bytes(), mediaType, nil
		case InJSON:
			body, err = json.Marshal(r.value.Interface())
			return body, "application/json", err
		}
	}
	return nil, "", nil
}

// DecodeParameters stores the path, query and header values of r in the struct that request points
// to. Errors are those of DecodeQuery.
func DecodeParameters(r *http.Request, request any) error {
	all := reflect.ValueOf(request).Elem()
	for _, f := range Fields(all.Type()) {
		switch f.In {
		case InPath:
			f.of(all).SetString(r.PathValue(f.Name))
		case InHeader:
			f.of(all).SetString(r.Header.Get(f.Name))
		}
	}
	return DecodeQuery(r.URL.Query(), request)
}

// SetRawBody stores a body in the struct that request points to, and reports whether that has a
// field for the whole body.
func SetRawBody(request any, body []byte) bool {
	all := reflect.ValueOf(request).Elem()
	fields := FieldsIn(all.Type(), InBody)
	for _, f := range fields {
		f.of(all).SetBytes(body)
	}
	return len(fields) > 0
}
