package transport

import (
	"errors"
	"fmt"
)

// Why two replicas refuse each other. Both sides of a connection get the same error.
var (
	// ErrWrongSecret: TLS refused, because the other replica uses a secret that is unknown here.
	ErrWrongSecret = errors.New("refused: cluster secret mismatch")

	// ErrUntrusted: TLS refused an operator's own certificate.
	ErrUntrusted = errors.New("refused: certificate not trusted")

	// ErrWrongCluster: the same secret, but another cluster. Either the secret was copied, or the
	// cluster was recovered without this replica.
	ErrWrongCluster = errors.New("refused: cluster ID mismatch")

	// ErrWrongReplica: another replica answers at the address.
	ErrWrongReplica = errors.New("wrong replica")

	// ErrSelf: the address is this replica's own.
	ErrSelf = errors.New("connected to this replica itself")

	// ErrDuplicateID: a replica with this id is running already. The later of the two gets this
	// error and must stop: Port.Run returns it.
	ErrDuplicateID = errors.New("another running replica has the same ID: check whether the data directory was copied")

	// ErrRemoved: the cluster has removed this replica's id.
	ErrRemoved = errors.New("removed from the cluster")

	// ErrNameTaken: another live replica has this replica's name.
	ErrNameTaken = errors.New("already used by a running replica")
)

// OtherCluster returns ErrWrongCluster and says which replica belongs to which cluster.
func OtherCluster(mine, myCluster, theirs, theirCluster string) error {
	return fmt.Errorf("%w: %s belongs to cluster %s, but %s belongs to %s", ErrWrongCluster, mine, myCluster, theirs, theirCluster)
}

// lasting are the errors that keep two replicas apart until a person does something.
var lasting = []error{ErrWrongSecret, ErrUntrusted, ErrWrongCluster, ErrDuplicateID, ErrRemoved, ErrNameTaken}

// Refusal returns which refusal err is if trying again cannot help until a person has
// changed something: one of the errors above. Else it returns nil.
func Refusal(err error) error {
	for _, refusal := range lasting {
		if errors.Is(err, refusal) {
			return refusal
		}
	}
	return nil
}

// ErrUnreachable: there was no connection, so nothing was sent.
var ErrUnreachable = errors.New("unreachable")

// errSilent: this replica has cut Raft's connections on purpose; see Port.Silence.
var errSilent = errors.New("Raft traffic is suspended on this replica")

// verdicts are the words for refusals in a greeting.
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

// verdict is what each side tells the other after both hellos. The zero verdict accepts.
type verdict struct {
	Refused string `json:"refused,omitempty"` // one of verdicts, or "other"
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

// RefusedError is a refusal by the other side. Its text is the other side's, its cause one of the
// errors above.
type RefusedError struct {
	detail string
	cause  error
}

func (e *RefusedError) Error() string { return e.detail }
func (e *RefusedError) Unwrap() error { return e.cause }

// err returns the error that verdictOf was given.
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
