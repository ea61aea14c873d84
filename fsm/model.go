package fsm

// Status is the status of a context, as last reported by its worker.
type Status uint8

// The statuses, numbered as in DUMP and in the XML form of INFO.
const (
	Enabled  Status = 1
	Disabled Status = 2
	Stopped  Status = 3
)

// HoldMode is the restriction that an operator has placed on a worker or context.
type HoldMode uint8

// The modes, in order of increasing strictness.
const (
	HoldNone HoldMode = iota
	HoldDrain
	HoldAll
)

// A Hold is an operator's drain or hold (maintenance mode). Only a release ends it; messages from
// the worker do not.
type Hold struct {
	Mode   HoldMode
	By     string
	Reason string
	Since  int64 // leader time, Unix ms
	All    bool  // set if the hold comes from an AppHold
	Idle   int64 // see Command.SetIdle

	owner  holdOwner
	hidden loss // set if an operator's hold has the place of a rollout's
}

// A holdOwner tells who can end a Hold: only an operator who names its target, or also a rollout or the
// release of a zone.
type holdOwner uint8

const (
	ownerUnrecorded holdOwner = iota // the hold is from before schema version 7
	ownerOperator
	ownerRollout
	ownerZone // an operator has set it on all workers of a zone, or may have before schema version 8
	ownerTeam // a deploy token has set it on all workers of an application
)

// A Node is a worker with its virtual hosts and contexts. It is immutable: every change creates a
// new Node, so readers can retain it.
type Node struct {
	Number   int64 // order of registration, from 0; never reused
	Route    JVMRoute
	Config   NodeConfig // parameters from CONFIG; an empty Balancer is replaced with the default
	Load     int        // load factor: -1 out of service, 0 standby, 1 busy … 100 idle
	New      bool       // the worker has not yet reported a load factor of 0 or more; Load is -1
	Removed  int64      // leader time of the removal, or 0 if not removed
	Resync   bool       // reply to the next STATUS with MEM, so that the worker resends its applications
	Hold     Hold
	VHosts   []VHost
	Linger   []Linger
	Missing  []Missing // aliases and contexts that were omitted because of a limit
	Source   string    // address from which the worker registered
	Replica  string    // replica that received the registration
	Since    int64     // leader time of the registration
	Modified int64     // leader time of the last change

	sessionHosts []string      // the names that peers have claimed; only hashed, and nil from schema version 10 on
	former       *formerSite   // nil if the worker has not left a site, and from schema version 10 on
	registered   *registration // nil unless the balancer has declared sites; see AsRegistered
}

// A VHost is a virtual host of a node.
type VHost struct {
	ID       int // unique within the node, from 1
	Aliases  []string
	Contexts []Context // ordered by path
	Partial  bool      // some of the worker's aliases were omitted because of a limit
}

// A Context is an application on a virtual host of a node.
type Context struct {
	Path   Path
	Status Status
	Hold   Hold
	Ramp   Ramp // the most recent slow start; requires schema version 4

	// Unconfirmed is nonzero for a stopped context of which the worker may still run another version. It changes
	// with each request for a confirmation, and requires schema version 8. See Command.SetForOneVersion.
	Unconfirmed int64

	// NotLive restricts a context that the LiveVersion of its application excludes, as a Hold of that mode
	// would. It requires schema version 10.
	NotLive HoldMode
}

// A Linger is a context that a worker had when it was removed. It serves nothing while the worker
// is removed. If the worker registers again, the context serves its existing sessions until it
// expires. The Until field holds that expiry, on the leader's clock.
type Linger struct {
	Aliases []string
	Path    Path
	Until   int64
}

// A Balancer is a named group of nodes that share session settings. It is deleted with its last
// node.
type Balancer struct {
	Name        string
	Number      int64 // order of creation; see domainTombstone
	Sticky      bool
	StickyForce bool
	StickyDrop  bool
	Cookie      string
	PathParam   string
	WaitWorker  int // seconds that a request waits for an available worker
	MaxAttempts int
}
