package transport

import (
	"errors"
	"fmt"
)

// Reasons for refusing a connection between two replicas. Both sides get the same error.
var (
	// ErrWrongSecret means that the TLS handshake failed because the replicas use different
	// secrets.
	ErrWrongSecret = errors.New("refused: cluster secret mismatch")

	// ErrUntrusted means that an operator-provided certificate was rejected.
	ErrUntrusted = errors.New("refused: certificate not trusted")

	// ErrWrongCluster means that the peer has the same secret but belongs to another cluster.
	// Either the secret was reused, or the cluster was recovered without this replica.
	ErrWrongCluster = errors.New("refused: cluster ID mismatch")

	// ErrWrongReplica means that a different replica responded at the address.
	ErrWrongReplica = errors.New("wrong replica")

	// ErrSelf means that the replica connected to itself.
	ErrSelf = errors.New("connected to this replica itself")

	// ErrDuplicateID means that a replica with the same ID is already running. The newer of the two
	// must stop, so its Port.Run returns this error.
	ErrDuplicateID = errors.New("another running replica has the same ID: check whether the data directory was copied")

	// ErrRemoved means that the replica has been removed from the cluster.
	ErrRemoved = errors.New("removed from the cluster")

	// ErrNameTaken means that another live replica has the same name.
	ErrNameTaken = errors.New("already used by a running replica")
)

// OtherCluster returns an error that wraps ErrWrongCluster and lists the cluster of each replica.
func OtherCluster(mine, myCluster, theirs, theirCluster string) error {
	return fmt.Errorf("%w: %s belongs to cluster %s, but %s belongs to %s", ErrWrongCluster, mine, myCluster, theirs, theirCluster)
}

// permanentErrors are the refusals that persist until an operator intervenes.
var permanentErrors = []error{ErrWrongSecret, ErrUntrusted, ErrWrongCluster, ErrDuplicateID, ErrRemoved, ErrNameTaken}

// Refusal returns the sentinel error that err wraps if err is a permanent refusal, which only an
// operator can resolve. Otherwise it returns nil.
func Refusal(err error) error {
	for _, refusal := range permanentErrors {
		if errors.Is(err, refusal) {
			return refusal
		}
	}
	return nil
}

// ErrUnreachable means that no connection was established, so nothing was sent.
var ErrUnreachable = errors.New("unreachable")

// errSilent means that Raft traffic is suspended; see Port.Silence.
var errSilent = errors.New("Raft traffic is suspended on this replica")

// verdicts maps refusals to their wire encoding in the handshake.
var verdicts = []struct {
	word string
	err  error
}{
	{"cluster", ErrWrongCluster},
	{"replica", ErrWrongReplica},
	{"self", ErrSelf},
	{"duplicate", ErrDuplicateID},
	{"removed", ErrRemoved},
	{"name", ErrNameTaken},
}

// A verdict is the message with which each side accepts or refuses the other's Hello. The zero
// value accepts.
type verdict struct {
	Refused string `json:"refused,omitempty"` // a word from the verdicts table, or "other"
	Detail  string `json:"detail,omitempty"`
}

func verdictOf(err error) verdict {
	if err == nil {
		return verdict{}
	}
	for _, v := range verdicts {
		if errors.Is(err, v.err) {
			return verdict{Refused: v.word, Detail: err.Error()}
		}
	}
	return verdict{Refused: "other", Detail: err.Error()}
}

// A RefusedError is a refusal by the peer. It has the peer's message and wraps the corresponding
// sentinel error.
type RefusedError struct {
	detail string
	cause  error
}

func (e *RefusedError) Error() string { return e.detail }
func (e *RefusedError) Unwrap() error { return e.cause }

// err converts a verdict back to an error. It is the inverse of verdictOf.
func (v verdict) err() error {
	if v.Refused == "" {
		return nil
	}
	for _, known := range verdicts {
		if known.word == v.Refused {
			return &RefusedError{v.Detail, known.err}
		}
	}
	return fmt.Errorf("refused: %s", v.Detail)
}
