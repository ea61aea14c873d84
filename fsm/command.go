package fsm

// A JVMRoute is the name of a worker. It appears in session IDs after the first dot.
type JVMRoute string

// A Path is the path of a context: "/" for ROOT, otherwise as the worker sent it.
type Path string

// A CommandID identifies a command across retries, so that the command takes effect only once. The
// replica that receives the command generates a random ID. A command with the zero ID is never
// deduplicated.
type CommandID [16]byte

// Origin is the kind of sender that issued a command.
type Origin uint8

// The origins of a command.
const (
	FromWorker Origin = iota + 1
	FromOperator
	FromSystem
)

// A Command is a worker's message, an operator's request or an action of the cluster, in canonical
// form. Only the fields that its Op uses are set.
//
// Command is also the wire format, and some released operations store other data in its fields than
// the comments below describe. Only the constructors and accessors of those operations, such as
// SetWeight and Command.SetKeep, know these secondary meanings.
type Command struct {
	ID      CommandID
	Origin  Origin
	Replica string // name of the replica that received the command
	Source  string // sender's address, "cli:NAME" for an operator, or "system"
	Op      Op
	Route   JVMRoute

	Whole    bool        // applies to all contexts of the node ("/*" in MCMP)
	Config   *NodeConfig // parameters of a CONFIG message
	Aliases  []string    // aliases from the message, with their original spelling and order
	Contexts []Path      // context paths from the message, with their original spelling and order
	Load     int         // load factor from STATUS: -1 out of service, 0 standby, 1 busy … 100 idle
	Gone     []JVMRoute  // unresponsive or unreachable workers, whose route or address a CONFIG can take over

	By      string // name of the operator
	Reason  string
	Alias   string // restricts an operator's command to one virtual host; "" means all
	Context Path   // restricts an operator's command to one context; "" means the whole node
	Page    string // maintenance page of an application that is held on all workers

	ClusterID string
	Settings  *Settings
	Version   uint16
	ReplicaID string // the replica that OpBar bans
	ACME      *ACMERecord
	Rollout   *Rollout
	Token     *Token

	marks commandMarks // only for a drain, hold, release or STOP-APP

	// payload points to the data of an operation that was added after schema version 5. See payloadOf.
	payload any
}

// NodeConfig holds the CONFIG parameters of a node and its balancer, with defaults for omitted
// parameters. A static worker uses none of the session fields except Cookie.
type NodeConfig struct {
	Balancer string // balancer name in lower case; "" means Settings.DefaultBalancer
	Domain   string // failover group; called LBGroup in INFO replies
	Type     string // protocol: ajp, http, https, or from schema version 10 on TypeTCP
	Host     string // host name or IP address; an IPv6 address is in brackets and has no zone
	Port     int    // 1–65535

	Ping         int64 // health check timeout in ms
	Timeout      int64 // response timeout in ms; 0 means not set
	TTL          int64 // idle connection timeout in ms
	Smax         int   // maximum number of idle connections; -1 means unlimited
	FlushPackets int   // 0 off, 1 on, 2 auto; only shown in INFO
	FlushWait    int64 // ms; only shown in INFO

	Sticky      bool   // StickySession
	StickyForce bool   // StickySessionForce
	StickyDrop  bool   // StickySessionRemove
	Cookie      string // StickySessionCookie; for a static worker, the affinity cookie that quorate sets, if any
	PathParam   string // StickySessionPath
	WaitWorker  int    // seconds that a request waits for an available worker
	MaxAttempts int

	Fixed bool // a static worker, registered by an operator; requires schema version 3

	// KeepsBalancer is set if the worker's session fields apply only to a balancer that does not
	// exist yet. It requires schema version 5.
	KeepsBalancer bool

	Zone string // the zone that the worker names, or ""; requires schema version 6

	// Unlisted is set for a static worker that `workers add` has added, until shared.workers lists it. It requires
	// schema version 11.
	Unlisted bool
}

// An Entry is the payload of one Raft log entry: a batch of commands that are committed together.
type Entry struct {
	Schema   uint16
	Time     int64 // leader time, Unix ms
	Commands []Command
}

// Code is the outcome of a command, as reported in the Type header of an MCMP reply.
type Code uint8

// The outcomes. A command that requests what is already the case is OK.
const (
	OK  Code = iota
	Mem      // rejected in the current state; the worker will retry
)

// A Result reports the outcome and the effects of one command.
type Result struct {
	Code    Code
	Mess    string // if Code is Mem, the error text that follows "MEM: " in the reply
	Changed bool   // a record other than the dedupe window changed

	// Nodes and Balancers list the records that changed, so that the routing table can be updated
	// incrementally. A listed record that is no longer in the state was deleted. A long list can
	// contain duplicates.
	Nodes     []JVMRoute
	Balancers []string
	Settings  bool

	Events []Event // for the history; empty if nothing changed
}

// An Event is one line of the history.
type Event struct {
	Op      string // the name of an operation, such as EventConfig, or of a side effect, such as EventEvict
	Route   JVMRoute
	Context Path
	Alias   string
	Detail  string // free text, such as "load 94 -> -1" or "ajp://10.0.1.23:8009"
}

// The names of the events that are side effects of a command or of the passage of time. The other
// events have the name of an operation.
const (
	EventEvict   = "EVICT"   // a worker was removed because another one took over its address
	EventMissing = "MISSING" // an alias or a context exceeded a limit
	EventRecover = "RECOVER" // a worker ended an outage
	EventPurge   = "FORGET"  // the record of a removed worker was deleted
	EventClock   = "CLOCK"   // the leader time was set back

	EventBalancer = "BALANCER" // the settings of a balancer changed with its workers
)
