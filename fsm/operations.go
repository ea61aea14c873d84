package fsm

import (
	"slices"
	"strconv"
)

// Op is the operation that a command performs. Its value is stored in the log. Each constant lists
// the Command fields that its operation uses, or the function that builds its command.
type Op uint8

// An operation defines everything that is specific to one Op. Each definition is in a file named
// op_*.go, together with its constant and the constructors and accessors of its command.
type operation struct {
	name        string // the result of Op.String, and the default name of the operation's events
	description string // the phrase for these events in the history, such as "put on hold"

	// since is the first schema version that has the operation. If it is above 1, tooNew is the
	// reason why a command cannot be encoded in an earlier version.
	since  uint16
	tooNew string

	// validate returns the reason why a command is invalid, or "". It runs after the checks that all
	// operations share. apply runs only for a valid command.
	validate func(*State, *Command) string
	apply    func(applier)

	// The remaining fields are optional.

	payload payloadCodec // the operation's own data; nil if it uses only the common fields of Command

	// certainlyChanges is the fast path of Idle for frequent operations. It reports whether a command,
	// if valid, has new information about its node n. A false result is inconclusive.
	certainlyChanges func(s *State, c *Command, n *Node) bool

	// rename sets the pseudonyms of the fields that hold a name only in this operation.
	rename func(Names, *Command)
	// hasFixedReason is set if Command.Reason is a phrase without names, which needs no pseudonym.
	hasFixedReason bool

	// These flags preserve the order in which released versions check a command. A new operation
	// sets neither.
	validatedBeforeSince bool // validate runs in all schema versions, and reports tooNew itself
	tooNewPrecedesPage   bool // tooNew takes precedence over the error for an unsupported Page
}

var (
	// operations holds the definitions, indexed by Op.
	operations []*operation
	// payloadCodecs lists the payloads of all operations, each of them once.
	payloadCodecs []payloadCodec
)

// The table cannot be the initializer of its variable, because the functions in its rows refer to it.
func init() {
	operations = []*operation{
		OpConfig:        &configOp,
		OpEnable:        &enableOp,
		OpDisable:       &disableOp,
		OpStop:          &stopOp,
		OpRemove:        &removeOp,
		OpStatus:        &statusOp,
		OpDrain:         &drainOp,
		OpHold:          &holdOp,
		OpRelease:       &releaseOp,
		OpDrop:          &dropOp,
		OpForm:          &formOp,
		OpSettings:      &settingsOp,
		OpTick:          &tickOp,
		OpExpire:        &expireOp,
		OpSchema:        &schemaOp,
		OpBar:           &barOp,
		OpAssign:        &assignOp,
		OpWeight:        &weightOp,
		OpForget:        &forgetOp,
		OpOutage:        &outageOp,
		OpACME:          &acmeOp,
		OpRollout:       &rolloutOp,
		OpToken:         &tokenOp,
		OpRememberHosts: &rememberHostsOp,
		OpForgetHosts:   &forgetHostsOp,
		opLostDomain:    &lostDomainOp,
		OpRoll:          &rollOp,
		OpLiveVersion:   &liveVersionOp,
		OpPurge:         &purgeOp,
	}
	for _, op := range operations {
		if op != nil && op.payload != nil && !slices.Contains(payloadCodecs, op.payload) {
			payloadCodecs = append(payloadCodecs, op.payload)
		}
	}
}

// unknownOp stands for every Op that has no row. Such a command can be encoded, but is never valid.
var unknownOp operation

// definition returns the definition of o, or &unknownOp.
func (o Op) definition() *operation {
	if int(o) >= len(operations) || operations[o] == nil {
		return &unknownOp
	}
	return operations[o]
}

// isTooNewFor reports whether a schema version precedes the operation.
func (op *operation) isTooNewFor(version uint16) bool { return op.since > 1 && version < op.since }

// String returns the name shown in the OP column of the history.
func (o Op) String() string {
	if op := o.definition(); op != &unknownOp {
		return op.name
	}
	return "OP" + strconv.Itoa(int(o))
}

// DescribeOp returns the phrase for the events of the operation with the given name, such as "put on
// hold" for EventHold. It returns "" if no operation has that name.
func DescribeOp(name string) string {
	for _, op := range operations {
		if op != nil && op.name == name {
			return op.description
		}
	}
	return ""
}
