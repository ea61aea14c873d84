package history

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Kind is the type of an Operation. It determines the meaning of the other fields.
type Kind string

// The kinds of operations. In the descriptions, o is the Operation. Replicas are named lb1, lb2 and
// so on. No worker or client has a name that starts with "lb".
const (
	// Message is an MCMP message from the worker o.Who to the replica o.Via.
	Message Kind = "message"
	// Request is an HTTP request from the client o.Who to the replica o.Via. o.What holds the
	// method and path, such as "GET /shop/". o.ID links the request to its Arrival.
	Request Kind = "request"
	// Arrival records that the request o.ID reached the worker o.Who. o.Ended is when the worker
	// responded, if that is known.
	Arrival Kind = "arrival"
	// Look is a read of a worker's registration. o.Who is the reader, o.What the worker, o.Via the
	// replica that was queried, and o.Saw the result. See the Looks function.
	Look Kind = "look"
	// Reach records whether the replica o.Via reported the worker o.Who as reachable. o.Saw is
	// "yes" or "no".
	Reach Kind = "reach"
	// Order is a command from the operator o.Who to the replica o.Via. o.What holds the command,
	// such as "drain w1", "hold w1 /shop", "release w1" or "remove w1".
	Order Kind = "order"
	// Fault records an injected fault. o.What is the fault's name, and o.Who is the name of its
	// target or "all". The outcome is OK if the fault took effect.
	Fault Kind = "fault"
	// Down is a period in which the replica or worker o.Who was not running, or the worker was
	// frozen. o.What is InOrder for a graceful shutdown, Frozen for a frozen worker, and empty otherwise.
	Down Kind = "down"
	// Cut is a period in which traffic between o.Who and o.Via was blocked or delayed in at least
	// one direction. See Operation.Concerns.
	Cut Kind = "cut"
	// Sick is a period in which the worker o.Who failed its application's health check or returned
	// errors, until the replicas used it again. If o.What is Detected, the period is instead the
	// part in which all replicas had reported that, and other workers were healthy.
	Sick Kind = "sick"
	// Recovery is the time that the cluster needed to reach the condition in o.What, such as
	// LeaderAgain. The outcome is OK if the cluster reached it in time.
	Recovery Kind = "recovery"
	// Leader is a period in which the replicas reported o.Who as their leader.
	Leader Kind = "leader"
	// Holders is a period in which the running replicas in o.Saw, separated by spaces, had the
	// floating IP address o.What. o.Via is the holder that clients reached, or "" if there was none.
	Holders Kind = "holders"
	// StandbyGap is a period in which the only fault was that the replica o.Who lost its network and
	// regained it. The floating IP addresses of the other replicas must not move.
	StandbyGap Kind = "standby gap"
	// Identity records that the replica o.Who started with the ID o.ID in the cluster o.Saw. o.What
	// is the state of its disk: EmptyDisk, OldDisk, or "" if the data was intact.
	Identity Kind = "identity"
	// Late is a slow response from the replica o.Who to a trivial query, which suggests an
	// overloaded host. o.What is OfLeader if the query involved the leader, and empty otherwise.
	Late Kind = "late"
	// Measure records the resource use of the replica o.Who in o.Values. o.What is the constant
	// Before, After or Idle.
	Measure Kind = "measure"
	// Survey records where the replica o.Via sent the new sessions of the client o.Who in a steady
	// state. o.What holds the method and path. o.Want lists the healthy workers that must share the
	// sessions, and o.Saw the answers: workers, or status codes if no worker responded successfully.
	// Both are sorted and separated by spaces. The operation spans all attempts to get o.Want.
	Survey Kind = "survey"
	// Report compares what the replica o.Via reported in a steady state with what clients got.
	// o.Who is the report (StatusReport or WhyReport), o.What its subject, and o.Claim its content.
	// o.Saw lists the real answers, separated by spaces, and must include o.Claim. The operation
	// spans all attempts to get an agreement.
	Report Kind = "report"
	// StoppedSite is a request to the replica o.Via for a host name whose last worker has stopped.
	// o.Worker is the worker that responded, and must be empty.
	StoppedSite Kind = "stopped site"
	// MovingSite is a request to the replica o.Via for a site whose only worker, o.Want, is changing its
	// address. o.Worker is the worker that responded, and must be o.Want or empty.
	MovingSite Kind = "moving site"
	// DeclaredSite is a request to the replica o.Via that a declaration confines to the space-separated
	// workers in o.Want. o.Worker is the worker that responded, and must be one of them or empty.
	DeclaredSite Kind = "declared site"
	// RunningSite is a request to the replica o.Via for a site that must be served.
	// o.Worker is the worker that responded, and must be among the space-separated names in o.Want.
	RunningSite Kind = "running site"
	// BadDeployment is a command that has deployed a harmful version to the workers in o.Saw. It must stop
	// after those in o.Want, and fail. The outcome is OK if it has exited with 0.
	BadDeployment Kind = "bad deployment"
	// LocalSession is like Request, for a session whose client, replica and worker are in one site
	// while sites are partitioned. No operator or deployment affects the session.
	LocalSession Kind = "local session"
	// Belief compares the registration that the running worker o.Who believes it has (o.Want) with the
	// one that the replica o.Via has stored (o.Saw). The operation spans all attempts to get o.Want.
	Belief Kind = "belief"
	// Zoning is an observation of the subject o.Who, which is Locality, Spread or Prediction. o.Via is
	// the replica that was queried, if only one was. o.Saw must equal o.Want.
	Zoning Kind = "zoning"
	// Visit is like Request, for a request that a fault or an inspection sends. It is allowed to fail.
	Visit Kind = "visit"
	// Connection is a connection from the client o.Who to a TCP listener of the replica o.Via. o.What is the path of
	// the listener's application. o.Worker is the worker that responded, and must be among the space-separated names
	// in o.Want. The outcome is OK if all data has returned, and o.Saw is Altered if any has changed.
	Connection Kind = "connection"
	// Script is a request to the replica o.Via for a script that only one worker has. o.What is the path of the application.
	// o.Want is that worker, or empty if the script must stay hidden. o.Saw is Altered if the content has changed.
	Script Kind = "script"
	// Page is a request of the user o.Who to the replica o.Via for the path o.What, for which a rule enables the cache.
	// o.Edition is the response, if the outcome is OK. The request is allowed to fail.
	Page Kind = "page"
	// Stray records that the TCP worker o.Who received the bytes in o.Saw, which no TCP client sends.
	Stray Kind = "stray"
	// Alarms is a status of the replica o.Via. o.Failing and o.Unavailable list the applications for
	// which it has a problem.
	Alarms Kind = "alarms"
	// End is the last operation of a run that was not interrupted.
	End Kind = "end"
)

// Group names that a Cut operation can specify instead of a single replica, worker or client.
const (
	Replicas = "replicas"
	Workers  = "workers"
	Users    = "users"
)

// Conditions that a Recovery operation waits for. Operation.What starts with one of them.
const (
	LeaderAgain  = "a leader"      // all running replicas report the same leader
	EqualAgain   = "equal indexes" // all replicas have applied the same entries
	WorkersAgain = "all workers"   // every replica lists every running worker and can reach it
)

// Values of Operation.Who in a Report operation.
const (
	StatusReport = "status" // the subject is an application, and the answers are Available or Unavailable
	WhyReport    = "why"    // the subject is a request, and the answers are as in a Survey operation
)

// Values of Operation.Who in a Zoning operation. Its results are lists that are separated by spaces.
const (
	Locality   = "locality"   // each zone with the workers that received its new sessions, such as "dc1:zoned1"
	Spread     = "spread"     // the zone of each voter
	Prediction = "prediction" // each zone with what status predicts for the quorum without it, such as "dc1:kept"
)

// The answers in a Report operation for StatusReport.
const (
	Available   = "available"
	Unavailable = "unavailable"
)

// InOrder is the value of Operation.What that marks a Down operation as a graceful shutdown, in
// which the replica first completes its in-flight requests.
const InOrder = "in order"

// Frozen is the value of Operation.What that marks a Down operation as the suspension of a worker, whose
// connections stay open.
const Frozen = "frozen"

// Detected is the value of Operation.What that marks a Sick operation as a period in which the
// worker must receive no new sessions.
const Detected = "detected"

// Altered is the value of Operation.Saw that marks a Connection or Script operation whose data has changed on its way.
const Altered = "altered"

// AllDown is the value of Operation.Note that marks a Holders operation in which no replica was
// running.
const AllDown = "all replicas are down"

// OfLeader is the value of Operation.What that marks a Late operation as a query that involved the
// leader. Such a query can be slow even on an idle host.
const OfLeader = "of the leader"

// Values of Operation.What in an Identity operation, for a replica that started without its latest
// data.
const (
	EmptyDisk = "empty disk" // the replica had no data
	OldDisk   = "old disk"   // the data was stale or corrupt; the replica may have a new ID
)

// Values of Operation.What in a Measure operation, which specify when the measurement was taken.
const (
	Before = "before" // before the first fault, under the full workload
	After  = "after"  // after recovery from the last fault, once the same workload has settled
	Idle   = "idle"   // after the workload has stopped
)

// Keys of Operation.Values in a Measure operation.
const (
	Memory      = "memory" // resident bytes
	Goroutines  = "goroutines"
	Descriptors = "descriptors" // open files and sockets
	Disk        = "disk"        // size of the data directory in bytes, excluding archive/, which grows by design
	Slots       = "slots"       // requests that hold or await a slot of a concurrency limit; measured only when Idle
)

// Outcome is how an operation ended.
type Outcome string

// The possible outcomes of an operation.
const (
	OK      Outcome = "ok"
	Refused Outcome = "refused" // the response was an error
	Unknown Outcome = "unknown" // there was no response, so the operation may or may not have taken effect
	GaveUp  Outcome = "gave up" // the client disconnected on purpose before the response was complete
)

// Operation is one line of the history.
type Operation struct {
	Kind     Kind      `json:"kind"`
	Who      string    `json:"who,omitempty"`
	What     string    `json:"what,omitempty"`
	Via      string    `json:"via,omitempty"`
	ID       string    `json:"id,omitempty"`
	Once     bool      `json:"once,omitempty"`     // an exactly-once message: it changes the state and is not resent after its acknowledgement
	Worker   string    `json:"worker,omitempty"`   // the worker that served the request
	Session  string    `json:"session,omitempty"`  // the request's session ID, with the worker's name after the dot
	Balancer string    `json:"balancer,omitempty"` // the only balancer that may serve the request; empty if any may
	Saw      string    `json:"saw,omitempty"`      // the result of a read, or the in-flight count in a STOP-APP reply
	Want     string    `json:"want,omitempty"`     // the right value of Saw in a Survey operation
	Claim    string    `json:"claim,omitempty"`    // what the replica stated in a Report operation
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended"`
	Outcome  Outcome   `json:"outcome,omitempty"`
	Note     string    `json:"note,omitempty"` // why the outcome is not OK

	Provisional bool `json:"provisional,omitempty"` // a replica without a quorum accepted the message, and did not store it

	Status int `json:"status,omitempty"` // the HTTP status of a real replica's response to a Request or Visit

	Edition *Edition `json:"edition,omitempty"` // set only in Page operations

	Failing     []string `json:"failing,omitempty"`     // context paths with the problem application_failing
	Unavailable []string `json:"unavailable,omitempty"` // context paths with the problem no_usable_worker
	Lagging     bool     `json:"lagging,omitempty"`     // the replica has the problem lagging for itself

	Values map[string]float64 `json:"values,omitempty"` // resource use; set only in Measure operations
}

// validate returns an error if o cannot have been written by a Writer.
func (o *Operation) validate() error {
	switch o.Kind {
	case Message, Request, Arrival, Look, Reach, Order, Fault, Down, Cut, Sick, Recovery, Leader, Holders, StandbyGap, Identity, Late, Measure, Survey, Report, StoppedSite, MovingSite, DeclaredSite, RunningSite, BadDeployment, LocalSession, Belief, Zoning, Visit, Connection, Script, Page, Stray, Alarms, End:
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

// MessageText returns the text that describes an MCMP message in Operation.What. A sent message and
// its command in the Raft log have the same text.
func MessageText(op string, whole bool, contexts []string, load int) string {
	switch {
	case op == fsm.EventStatus:
		return fmt.Sprintf("STATUS %d", load)
	case whole:
		return op + " *"
	case op == fsm.EventConfig:
		return op
	}
	return op + " " + strings.Join(contexts, ",")
}

// IsReplica reports whether name is the name of a replica.
func IsReplica(name string) bool { return strings.HasPrefix(name, "lb") }

// Concerns reports whether the Cut operation o separates a replica from another party, which is
// given by its name and its group. If o.Via is empty, the cut separates o.Who from everything.
func (o *Operation) Concerns(replica, other string, group string) bool {
	is := func(said, name string, group string) bool { return said == "" || said == name || said == group }
	return (is(o.Who, replica, Replicas) && is(o.Via, other, group)) || (is(o.Via, replica, Replicas) && is(o.Who, other, group))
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
