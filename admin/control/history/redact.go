package history

import "github.com/quorate/quorate/fsm"

// RedactAlike masks the same values in two states, each of which can be current or archived.
// Comparing the results neither reveals a secret nor mistakes a mask for a change.
func RedactAlike(a, b *fsm.State) (_, _ *fsm.State) {
	var r fsm.ArchiveRedactor
	schema := min(a.Schema(), b.Schema())
	return r.Redact(a, schema).Redacted(), r.Redact(b, schema).Redacted()
}
