package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// A call is an authorized request to an endpoint.
type call struct {
	server   *Server
	spec     endpoint.Spec
	request  *http.Request
	response http.ResponseWriter // only for an endpoint with a MediaType
	user     caller

	// ctx ends after the endpoint's timeout. Waits that can take longer use the request's context.
	ctx context.Context
	// state is set for an endpoint that needs a quorum. It includes every change that any replica
	// acknowledged before the request.
	state *fsm.State

	isDetached bool // see detach
}

// A handler implements an endpoint. If the endpoint has a MediaType, the handler writes the
// successful response itself.
type handler[Q, R any] func(c *call, q *Q) (R, error)

// A validator is a request that can be checked without the state.
type validator interface{ Validate() error }

// serve returns the route of an endpoint. It decodes and validates the request, calls the handler
// and encodes the result.
//
// The handler of a change runs only after a quorum has confirmed the state. Otherwise a replica
// that has missed a change could report that there is nothing to do.
func serve[Q, R any](s *Server, e endpoint.Endpoint[Q, R], handle handler[Q, R]) route {
	description := e.Describe()
	run := func(c *call) (response R, err error) {
		var q Q
		if err := c.decode(&q); err != nil {
			return response, err
		}
		if err := c.begin(); err != nil {
			return response, err
		}
		return handle(c, &q)
	}
	return route{pattern: description.Pattern(), role: e.Role, endpoint: description, handler: func(w http.ResponseWriter, r *http.Request) {
		c := &call{server: s, spec: description.Spec, request: r, response: w, user: callerOf(r)}
		response, err := run(c)
		switch {
		case c.isDetached:
		case err != nil:
			writeError(w, err)
		case e.MediaType == "":
			writeJSON(w, http.StatusOK, response)
		}
	}}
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

// begin starts the timeout and, if the endpoint needs a quorum, reads the state. A handler calls it
// again for each further attempt.
func (c *call) begin() (err error) {
	c.startTimeout()
	if !c.spec.NeedsQuorum() {
		return nil
	}
	c.state, err = c.server.cfg.Operate.ReadConfirmed(c.ctx)
	if err != nil {
		return endpoint.WithCode(err, endpoint.NoQuorum)
	}
	if c.state.Schema() < fsm.MinSchema && !c.spec.ChangesMembers {
		c.state, err = c.server.cfg.Operate.AwaitRaise(c.ctx)
	}
	return changeError(err)
}

func (c *call) startTimeout() {
	ctx, cancel := context.WithTimeout(c.request.Context(), cmp.Or(c.spec.Timeout, api.CommandTimeout))
	context.AfterFunc(ctx, cancel)
	c.ctx = ctx
}

// ignoreCancellation lets the call complete even if its request is canceled.
func (c *call) ignoreCancellation() {
	c.request = c.request.WithContext(context.WithoutCancel(c.request.Context()))
	c.startTimeout()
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

// latestState returns the state for a query. Without a quorum, that is the local state.
func (c *call) latestState() (*fsm.State, error) {
	state, _, err := c.server.cfg.Operate.Read(c.ctx)
	return state, err
}

// reauthorize repeats the router's authorization check after a long wait, during which the token
// may have been revoked.
func (c *call) reauthorize() error {
	need := permission{role: c.spec.Role, admitsDeploy: c.spec.AdmitsDeploy}
	_, err := c.server.authorize(c.response, c.request, need)
	return err
}

// source returns the source that the history records for a change, such as "cli:ops".
func (c *call) source() string { return changeSource(c.request, c.user.name) }

// propose appends the caller's commands to the Raft log in order, and returns the index of the last
// one. It stops at the first that fails, and proposes none if one is beyond the caller's balancer.
func (c *call) propose(reason string, commands ...fsm.Command) (index uint64, err error) {
	if err := c.checkScope(commands...); err != nil {
		return 0, err
	}
	if c.user.role == api.RoleDeploy {
		c.server.deployMu.Lock()
		defer c.server.deployMu.Unlock()
		if err := c.checkShare(commands); err != nil {
			return 0, err
		}
	}
	operate := &c.server.cfg.Operate
	for _, command := range commands {
		command.Origin = fsm.FromOperator
		command.Replica = operate.Replica
		command.Source = c.source()
		command.By = c.user.name
		command.Reason = reason
		if c.user.role == api.RoleDeploy {
			c.state.MarkForTeam(&command)
		}
		var result fsm.Result
		result, index, err = operate.Propose(c.ctx, command)
		if err != nil {
			return 0, changeError(err)
		}
		if result.Code != fsm.OK {
			return 0, endpoint.Errorf(endpoint.Refused, "%s", result.Mess)
		}
	}
	return index, nil
}

// unconfirmed waits briefly for all replicas to apply the entry at index, and returns those that
// have not confirmed it. The index is 0 if nothing was changed.
func (c *call) unconfirmed(index uint64) []string {
	if index == 0 {
		return []string{}
	}
	return c.server.cfg.Operate.Unconfirmed(c.request.Context(), index)
}
