package control

import (
	"cmp"
	"context"
	"errors"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
)

// A Caller is the authorized sender of a request.
type Caller struct {
	Name   string // for the history: the name of the token or the user, or the client's address
	Source string // for the history, such as "cli:ops"
	Role   string

	// These limit the deploy role.
	Balancer   string
	TeamTokens []string // the names of the balancer's tokens in admin.tokens_file
}

// Disclosure returns how much of the settings the caller may read.
func (c Caller) Disclosure() fsm.Disclosure { return api.DisclosureFor(c.Role) }

// A Call is one request of a caller.
type Call struct {
	*Control
	by   Caller
	spec endpoint.Spec

	request context.Context // for waits that can outlast the endpoint's timeout
	ctx     context.Context // ends after that timeout

	// state is set for an endpoint that needs a quorum. It includes every change that any replica acknowledged
	// before the request.
	state *fsm.State
}

// A Handler implements an endpoint.
type Handler[Q, R any] = func(*Call, *Q) (R, error)

// Begin starts a call of an endpoint. A change begins only after a quorum has confirmed the state. Otherwise a
// replica that has missed a change could report that there is nothing to do.
func (c *Control) Begin(request context.Context, by Caller, spec endpoint.Spec) (*Call, error) {
	call := &Call{Control: c, by: by, spec: spec, request: request}
	return call, call.begin()
}

// begin starts the timeout and, if the endpoint needs a quorum, reads the state.
func (c *Call) begin() (err error) {
	c.startTimeout()
	if !c.spec.NeedsQuorum() {
		return nil
	}
	c.state, err = c.readConfirmed()
	if err == nil && c.state.Schema() < fsm.MinSchema && !c.spec.ChangesMembers {
		c.state, err = c.awaitRaise()
	}
	return err
}

func (c *Call) startTimeout() {
	ctx, cancel := context.WithTimeout(c.request, cmp.Or(c.spec.Timeout, api.CommandTimeout))
	context.AfterFunc(ctx, cancel)
	c.ctx = ctx
}

// readConfirmed returns the latest state, or explains why a change is not possible now.
func (c *Call) readConfirmed() (*fsm.State, error) {
	state, err := c.Raft.Read(c.ctx)
	if err == nil {
		return state, nil
	}
	if !errors.Is(err, raftnode.ErrUnwritable) && !errors.Is(err, raftnode.ErrNoLeader) {
		err = raftnode.ErrExpired // unlike a proposal, a read cannot have had an effect
	}
	return nil, endpoint.WithCode(reword(err), endpoint.NoQuorum)
}

// State returns the state on which a change is planned. For a query, it returns the latest state, which is the local
// state if there is no quorum.
func (c *Call) State() *fsm.State {
	if c.state == nil {
		c.state, _ = c.Raft.ReadLatest(c.ctx)
	}
	return c.state
}

// Unconfirmed waits briefly for all replicas to apply the entry at index, and returns the replicas that have not
// confirmed it. The index is 0 if nothing was changed.
func (c *Call) Unconfirmed(index uint64) []string {
	if index == 0 {
		return []string{}
	}
	return c.Observer.Unconfirmed(c.request, index)
}
