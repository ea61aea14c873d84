package route

// Facts is the former name of [Request].
//
// Deprecated: Use [Request].
type Facts = Request

// Follower is the former name of [Updater].
//
// Deprecated: Use [Updater].
type Follower = Updater

// Opening is the former name of [RuleBypass].
//
// Deprecated: Use [RuleBypass].
type Opening = RuleBypass

// Recalculate does nothing.
//
// Deprecated: Weighted round-robin needs no periodic recalculation. Remove the call.
func (t *Table) Recalculate() {}
