package admin

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/internal/endpoint"
)

// A call is an authorized request to an endpoint.
type call struct {
	server   *Server
	spec     endpoint.Spec
	request  *http.Request
	response http.ResponseWriter // only for an endpoint with a MediaType
	user     caller

	control *control.Call

	isDetached bool // see detach
}

// A handler implements an endpoint. If the endpoint has a MediaType, the handler writes the
// successful response itself.
type handler[Q, R any] func(c *call, q *Q) (R, error)

// A validator is a request that can be checked without the state.
type validator interface{ Validate() error }

// serve returns the route of an endpoint. It decodes and validates the request, calls the handler
// and encodes the result.
func serve[Q, R any](s *Server, e endpoint.Endpoint[Q, R], handle handler[Q, R]) route {
	description := e.Describe()
	run := func(c *call) (response R, err error) {
		var q Q
		if err := c.decode(&q); err != nil {
			return response, err
		}
		c.control, err = s.cfg.Control.Begin(c.request.Context(), c.user.Caller, c.spec)
		if err != nil {
			return response, err
		}
		return handle(c, &q)
	}
	return route{pattern: description.Pattern(), role: e.Role, endpoint: description, handler: func(w http.ResponseWriter, r *http.Request) {
		c := &call{server: s, spec: description.Spec, request: r, response: w, user: callerOf(r)}
		c.user.Source = changeSource(r, c.user.Name)
		response, err := run(c)
		switch {
		case c.isDetached:
		case err != nil:
			WriteError(w, err)
		case e.MediaType == "":
			writeJSON(w, http.StatusOK, response)
		}
	}}
}

// A waiter is a request whose response can take longer than the server's timeouts.
type waiter interface{ Waits() bool }

// decide returns the route of an endpoint that package control implements.
func decide[Q, R any](s *Server, e endpoint.Endpoint[Q, R], handle control.Handler[Q, R]) route {
	return serve(s, e, func(c *call, q *Q) (R, error) {
		w, canWait := any(q).(waiter)
		waits := canWait && w.Waits()
		if waits {
			c.allowLongResponse()
		}
		response, err := handle(c.control, q)
		switch {
		case endpoint.CodeOf(err) == endpoint.Forbidden:
			err = s.reject(c.request, endpoint.Forbidden, err.Error())
		case err == nil && waits:
			err = c.reauthorize()
		}
		return response, err
	})
}

// decode stores the request in the struct that q points to, and validates it.
func (c *call) decode(q any) error {
	if c.spec.Changes() && !c.spec.StreamBody {
		if err := decodeBody(c.request.Body, q); err != nil {
			return err
		}
	}
	if err := endpoint.DecodeParameters(c.request, q); err != nil {
		return err
	}
	if v, ok := q.(validator); ok {
		return v.Validate()
	}
	return nil
}

// decodeBody reads a request body, whose size the router limits, into the struct that q points to.
func decodeBody(from io.Reader, q any) error {
	body, err := io.ReadAll(from)
	if err != nil {
		return api.InvalidRequestError{Err: err}
	}
	if endpoint.SetRawBody(q, body) {
		return nil
	}
	return decodeJSON(body, q)
}

// allowLongResponse lets the call outlast the server's read timeout.
func (c *call) allowLongResponse() {
	http.NewResponseController(c.response).SetReadDeadline(time.Time{})
}

// detach takes the call's connection from the server, so that it outlasts Server.Run. The handler's result
// is then ignored. The returned function sends a successful response and closes the connection. It is nil
// with HTTP/2, whose connections cannot be detached.
func (c *call) detach() (respond func(response any)) {
	header := c.response.Header().Clone()
	conn, _, err := http.NewResponseController(c.response).Hijack()
	if err != nil {
		return nil
	}
	c.isDetached = true
	header.Set("Content-Type", "application/json")
	header.Set("X-Content-Type-Options", "nosniff")
	return func(response any) {
		defer conn.Close()
		body, _ := json.Marshal(response)
		body = append(body, '\n')
		conn.SetWriteDeadline(time.Now().Add(time.Second))
		r := http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Header: header, Close: true,
			ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body))}
		_ = r.Write(conn) // the client can have left
	}
}

// reauthorize repeats the router's authorization check after a long wait, during which the token
// may have been revoked.
func (c *call) reauthorize() error {
	need := permission{role: c.spec.Role, admitsDeploy: c.spec.AdmitsDeploy}
	_, err := c.server.authorize(c.response, c.request, need)
	return err
}
