package fsm

import "slices"

// A masking is one edition of the rules for what is masked, named after a schema version.
//
// Replicas compare and exchange their archives, and a replica that is rolled back continues its
// archive. Every release must therefore archive a given schema version with the same masking.
type masking uint8

const (
	masking5   masking = iota // also for all earlier versions
	masking6                  // adds URLs and query conditions, but keeps switches and variables
	masking8                  // adds names, and parameters after a semicolon; it hides all that masking6 does
	maskingAll                // ignores names. It is for NoValues, and no archive depends on it

	latestMasking = masking8 // for OrdinaryValues, in any schema version
)

// The schema versions from which archives use masking6 and masking8.
const (
	redactionSchema     = 6
	wideRedactionSchema = 8
)

func maskingOf(schema uint16) masking {
	switch {
	case schema >= wideRedactionSchema:
		return masking8
	case schema >= redactionSchema:
		return masking6
	}
	return masking5
}

// An ArchiveRedactor masks states as archives store them. It caches its work on the last settings.
// The zero value is ready to use. It is not safe for concurrent use.
type ArchiveRedactor struct {
	plain    *Settings
	masking  masking
	archived record[Settings]
	shown    *record[Settings] // see State.redactedSettings
}

// Redact returns s with the masks that archives have in the given schema version. Earlier versions
// miss some secrets, so call Redacted on the result before showing it.
func (r *ArchiveRedactor) Redact(s *State, schema uint16) *State {
	m := maskingOf(schema)
	if m == latestMasking {
		return s.Redacted()
	}
	if r.plain != s.Settings() || r.masking != m {
		var scratch State
		scratch.putSettings(*m.maskSettings(s.Settings()))
		r.plain, r.masking = s.Settings(), m
		r.archived, r.shown = scratch.settings, scratch.redactedSettings
	}
	if r.archived.sum == s.settings.sum && len(s.acme.list) == 0 {
		return s
	}
	next := *s
	next.useACMERecords(s.redactedACME)
	if r.archived.sum != s.settings.sum {
		next.sum = next.sum.sub(s.settings.sum).add(r.archived.sum)
		next.settings, next.redactedSettings = r.archived, r.shown
	}
	return &next
}

// Archived returns e as archives store it, given the state that it was applied to. If raising the
// schema version changes the masks of the settings, the archived command carries the settings with
// their new masks, so that replaying it results in the archived hash.
func (e Entry) Archived(before *State) Entry {
	m := maskingOf(before.Schema())
	changesMasking := func(c Command) bool { return c.Op == OpSchema && maskingOf(c.Version) > m }
	if !slices.ContainsFunc(e.Commands, changesMasking) {
		e.Commands = m.maskCommands(e.Commands)
		return e
	}
	var archived []Command
	for i, c := range e.Commands {
		if changesMasking(c) {
			after := e.stateAfterCommand(before, i)
			next, settings := maskingOf(after.Schema()), after.Settings()
			if len(m.maskSettings(settings).ChangedKeys(next.maskSettings(settings))) > 0 {
				c.Settings = settings
			}
			m = next
		}
		archived = append(archived, m.maskCommands([]Command{c})...)
	}
	e.Commands = archived
	return e
}

// stateAfterCommand applies the commands of e up to position i. It returns before if e is invalid.
func (e Entry) stateAfterCommand(before *State, i int) *State {
	e.Commands = e.Commands[:i+1]
	after, _, err := Apply(before, e)
	if err != nil {
		return before
	}
	return after
}
