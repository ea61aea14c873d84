package fsm

// OpTick only advances the leader time. It uses no fields.
const OpTick Op = 13

var tickOp = operation{
	name:        "TICK",
	description: "time advanced",
	since:       1,
	validate:    func(*State, *Command) string { return "" },
	apply:       func(applier) {}, // applyInPlace has already advanced the time and deleted expired records
}
