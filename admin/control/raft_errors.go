package control

import (
	"errors"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/raftnode"
)

// explainRaftError returns the response for a failure to commit.
func explainRaftError(err error) error { return api.UnavailableAs("not agreed", reword(err)) }

// reword rewords Raft errors for operators. Other errors are returned unchanged.
func reword(err error) error {
	switch {
	case errors.Is(err, raftnode.ErrUnknown):
		return rewordedError{"the change was not confirmed in time, so it may or may not have been applied. Run `quorate status` for details",
			endpoint.WithCode(err, endpoint.OutcomeUnknown)}
	case errors.Is(err, raftnode.ErrNoLeader):
		return rewordedError{"the cluster has no leader, so changes are not possible. Run `quorate status` for details", err}
	case errors.Is(err, raftnode.ErrExpired):
		return rewordedError{"the leader did not respond in time, and nothing was changed. Run `quorate status` for details", err}
	case errors.Is(err, raftnode.ErrUnwritable):
		return explainUnwritable(err)
	}
	return err
}

func explainUnwritable(err error) error {
	why := "disk error"
	if no, ok := oserr.Errno(err); ok {
		why = no.Error()
	}
	return rewordedError{"nothing was changed because this replica cannot write to its disk: " + why + ". Run `quorate status` to see the affected directory and how to fix it", err}
}

// rewordedError wraps an error and replaces its message.
type rewordedError struct {
	text string
	error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.error }

// convertRefusal converts a raftnode.Refusal to an api.Refused. Other errors go through
// explainRaftError.
func convertRefusal(err error) error {
	if no, ok := errors.AsType[*raftnode.Refusal](err); ok {
		return &api.Refused{Detail: no.Why, Hint: no.Help, Unknown: no.Unknown}
	}
	return explainRaftError(err)
}

// notChanged returns the response for a failed change of replicas, addresses or certificates.
func notChanged(err error) *endpoint.Error {
	response := api.ErrorResponse(err)
	response.Summary = "not changed"
	return response
}
