package history

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Kind is the type of an Operation. It determines the meaning of the other fields.
type Kind string

// The kinds of operations. Replicas are named lb1, lb2 and so on. No worker or client has a name
// that starts with "lb".
const (
	// Message is an MCMP message from worker Who to replica Via.
	Message Kind = "message"
	// Request is an HTTP request from client Who to replica Via. What is, for example, "GET
	// /shop/". ID links it to its Arrival.
	Request Kind = "request"
	// Arrival records that the request with this ID reached worker Who. Ended is when the worker
	// responded, if that is known.
	Arrival Kind = "arrival"
	// Look is a read by Who of the registration of worker What from replica Via. Saw is the result.
	// See Looks.
	Look Kind = "look"
	// Reach records whether replica Via reported worker Who as reachable. Saw is "yes" or "no".
	Reach Kind = "reach"
	// Order is a command from operator Who to replica Via. What is, for example, "drain w1", "hold
	// w1 /shop", "release w1" or "remove w1".
	Order Kind = "order"
	// Fault records that fault What was injected into Who, which is a name or "all". The outcome is
	// OK if the fault took effect.
	Fault Kind = "fault"
	// Down is a period in which replica or worker Who was not running, or the worker was frozen.
	// What is InOrder or empty.
	Down Kind = "down"
	// Cut is a period in which traffic between Who and Via was blocked or delayed in at least one
	// direction. See Operation.Concerns.
	Cut Kind = "cut"
	// Recovery is the time that the cluster needed to reach condition What, such as LeaderAgain.
	// The outcome is OK if it did so in time.
	Recovery Kind = "recovery"
	// Leader is a period in which the replicas reported Who as their leader.
	Leader Kind = "leader"
	// Identity records that replica Who started with this ID in the cluster Saw. What is EmptyDisk,
	// OldDisk or empty.
	Identity Kind = "identity"
	// Late is a slow response from replica Who to a trivial query, which suggests an overloaded
	// host. What is OfLeader or empty.
	Late Kind = "late"
	// Measure records the resource use of replica Who in Values. What is Before or After.
	Measure Kind = "measure"
	// End is the last operation of a run that was not interrupted.
	End Kind = "end"
)

// Groups that a Cut can specify instead of a single name.
const (
	Replicas = "replicas"
	Workers  = "workers"
	Users    = "users"
)

// Prefixes of the What field of a Recovery.
const (
	LeaderAgain  = "a leader"      // all running replicas report the same leader
	EqualAgain   = "equal indexes" // all replicas have applied the same entries
	WorkersAgain = "all workers"   // every replica lists every running worker and can reach it
)

// InOrder is the What value of a Down that was a graceful shutdown, in which the replica first
// completes its in-flight requests.
const InOrder = "in order"

// OfLeader is the What value of a Late query that involved the leader. Such a query can be slow
// even on an idle host.
const OfLeader = "of the leader"

// What values of an Identity whose replica started without its latest data.
const (
	EmptyDisk = "empty disk" // the replica had no data
	OldDisk   = "old disk"   // the data was stale or corrupt; the replica may have a new ID
)

// What values of a Measure, which specify when it was taken.
const (
	Before = "before" // before the first fault, under the full workload
	After  = "after"  // after recovery from the last fault, and some time under the same workload
)

// Keys of the Values of a Measure.
const (
	Memory      = "memory" // resident bytes
	Goroutines  = "goroutines"
	Descriptors = "descriptors" // open files and sockets
	Disk        = "disk"        // size of the data directory in bytes, excluding archive/, which grows by design
)

// Outcome is how an operation ended.
type Outcome string

// The outcomes.
const (
	OK      Outcome = "ok"
	Refused Outcome = "refused" // the response was negative
	Unknown Outcome = "unknown" // there was no response, so the operation may or may not have taken effect
	GaveUp  Outcome = "gave up" // the client disconnected on purpose before the response was complete
)

// Operation is one line of the history.
type Operation struct {
	Kind    Kind      `json:"kind"`
	Who     string    `json:"who,omitempty"`
	What    string    `json:"what,omitempty"`
	Via     string    `json:"via,omitempty"`
	ID      string    `json:"id,omitempty"`
	Once    bool      `json:"once,omitempty"`    // the message changes the state and is not resent once acknowledged
	Worker  string    `json:"worker,omitempty"`  // the worker that served the request
	Session string    `json:"session,omitempty"` // the request's session ID, with the worker's name after the dot
	Saw     string    `json:"saw,omitempty"`     // the result of a Look, or the in-flight count in the reply to a STOP
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended"`
	Outcome Outcome   `json:"outcome,omitempty"`
	Note    string    `json:"note,omitempty"` // why the outcome is not OK

	Values map[string]float64 `json:"values,omitempty"` // the measurements of a Measure
}

// validate returns an error if o cannot have been written by a Writer.
func (o *Operation) validate() error {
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

// MessageText returns the What value of a Message. It is the same for a sent message and for its
// command in the log.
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

// IsReplica reports whether name is the name of a replica.
func IsReplica(name string) bool { return strings.HasPrefix(name, "lb") }

// Concerns reports whether the Cut o separates replica from other, which is a member of group. A
// Cut without Via separates Who from everything.
func (o *Operation) Concerns(replica, other string, group string) bool {
	is := func(said, name string, group string) bool { return said == "" || said == name || said == group }
	return is(o.Who, replica, Replicas) && is(o.Via, other, group) || is(o.Via, replica, Replicas) && is(o.Who, other, group)
}

// SessionWorker returns the worker name in a session ID.
func SessionWorker(session string) string {
	_, worker, _ := strings.Cut(session, ".")
	return worker
}

// String returns a human-readable description of the operation.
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
