package history

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Kind is what an Operation is about.
type Kind string

// The kinds. Replicas are called lb1, lb2 …; no worker's and no user's name begins like that.
const (
	Message  Kind = "message"  // Who, a worker, told the replica Via
	Request  Kind = "request"  // Who, a user, asked the replica Via for What: "GET /shop/". ID: the same as at its arrival
	Arrival  Kind = "arrival"  // the request with this ID reached the worker Who. Ended: the worker had answered, or cannot say when
	Look     Kind = "look"     // Who asked the replica Via for the worker What, and saw Saw. See Looks
	Reach    Kind = "reach"    // the replica Via said whether it can reach the worker Who. Saw: "yes" or "no"
	Order    Kind = "order"    // Who, an operator, told the replica Via to do What: "drain w1", "hold w1 /shop", "release w1", "remove w1"
	Fault    Kind = "fault"    // What was done to Who: a name, or "all". Ok: it had an effect
	Down     Kind = "down"     // the replica or worker Who did not run, or the worker was frozen. What: InOrder or nothing
	Cut      Kind = "cut"      // Who and Via did not hear each other, or late, in one direction at least. See Operation.Concerns
	Recovery Kind = "recovery" // how long the cluster needed for What, see LeaderAgain. Ok: it got there
	Leader   Kind = "leader"   // the replicas called Who their leader from Began to Ended
	Identity Kind = "identity" // the replica Who has started with this ID, in the cluster Saw. What: EmptyDisk, OldDisk or nothing
	Late     Kind = "late"     // the replica Who needed long for an easy question: this machine was busy. What: OfLeader or nothing
	Measure  Kind = "measure"  // the replica Who used Values. What: Before or After
	End      Kind = "end"      // the last line of a run that was not interrupted
)

// Groups that a Cut can name instead of one.
const (
	Replicas = "replicas"
	Workers  = "workers"
	Users    = "users"
)

// What a Recovery begins with. More words may follow.
const (
	LeaderAgain  = "a leader"      // all replicas that run name the same one
	EqualAgain   = "equal indexes" // all replicas have applied the same entries
	WorkersAgain = "all workers"   // every replica lists every worker that lives, and can reach it
)

// InOrder is What of a Down if the replica was asked to end. It first answers the requests that it has.
const InOrder = "in order"

// OfLeader is What of a Late if the replica had to ask the leader. That may take long on an idle machine, too.
const OfLeader = "of the leader"

// What of an Identity if the replica did not find its last data.
const (
	EmptyDisk = "empty disk" // it found none
	OldDisk   = "old disk"   // it found older or damaged ones, and may have a new id
)

// What of a Measure: when it was taken.
const (
	Before = "before" // the first fault, with the whole workload running
	After  = "after"  // the last fault, when the cluster has recovered and the same workload has run for a while
)

// Names of Values in a Measure.
const (
	Memory      = "memory" // bytes that the process holds
	Goroutines  = "goroutines"
	Descriptors = "descriptors" // open files and sockets
	Disk        = "disk"        // bytes of the data directory without archive/, which grows by intention
)

// Outcome is how an operation ended.
type Outcome string

// The outcomes.
const (
	OK      Outcome = "ok"
	Refused Outcome = "refused" // there was an answer, and it was no
	Unknown Outcome = "unknown" // there was no answer: it may have happened or not
	GaveUp  Outcome = "gave up" // who asked did not wait for the whole answer, on purpose
)

// Operation is one line of the history.
type Operation struct {
	Kind    Kind      `json:"kind"`
	Who     string    `json:"who,omitempty"`
	What    string    `json:"what,omitempty"`
	Via     string    `json:"via,omitempty"`
	ID      string    `json:"id,omitempty"`
	Once    bool      `json:"once,omitempty"`    // a message that changes something, and that nobody sends again after its acknowledgement
	Worker  string    `json:"worker,omitempty"`  // that answered a request
	Session string    `json:"session,omitempty"` // the session id of a request, with the worker's name behind the dot
	Saw     string    `json:"saw,omitempty"`     // the answer to a Look; to a STOP: how many requests are in flight
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended"`
	Outcome Outcome   `json:"outcome,omitempty"`
	Note    string    `json:"note,omitempty"` // why it was not ok

	Values map[string]float64 `json:"values,omitempty"` // of a Measure
}

// valid returns an error for what no Writer has written.
func (o *Operation) valid() error {
	switch o.Kind {
	case Message, Request, Arrival, Look, Reach, Order, Fault, Down, Cut, Recovery, Leader, Identity, Late, Measure, End:
	default:
		return fmt.Errorf("unknown operation kind %q", o.Kind)
	}
	switch o.Outcome {
	case "", OK, Refused, Unknown, GaveUp:
	default:
		return fmt.Errorf("unknown outcome %q", o.Outcome)
	}
	if o.Began.IsZero() {
		return errors.New("the operation has no timestamp")
	}
	return nil
}

// MessageText is What of a Message, the same for one that was sent and for one in the log.
func MessageText(op string, whole bool, contexts []string, load int) string {
	switch {
	case op == "STATUS":
		return fmt.Sprintf("STATUS %d", load)
	case whole:
		return op + " *"
	case op == "CONFIG":
		return op
	}
	return op + " " + strings.Join(contexts, ",")
}

// IsReplica says whether a name is one of a replica.
func IsReplica(name string) bool { return strings.HasPrefix(name, "lb") }

// Concerns says whether a Cut lies between a replica and another replica, a worker or a user.
// Without Via, Who heard nobody.
func (o *Operation) Concerns(replica, other string, group string) bool {
	is := func(said, name string, group string) bool { return said == "" || said == name || said == group }
	return is(o.Who, replica, Replicas) && is(o.Via, other, group) || is(o.Via, replica, Replicas) && is(o.Who, other, group)
}

// SessionWorker is the worker that a session id names.
func SessionWorker(session string) string {
	_, worker, _ := strings.Cut(session, ".")
	return worker
}

// String names the operation for people.
func (o Operation) String() string {
	s := fmt.Sprintf("%s %s", o.Who, o.What)
	if o.Via != "" {
		s += " through " + o.Via
	}
	s += " at " + o.Began.Format("15:04:05.000")
	if o.Note != "" {
		s += ": " + o.Note
	}
	return s
}
