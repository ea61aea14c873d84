package fsm

import "strings"

// OpSettings replaces the shared settings. It uses Settings.
const OpSettings Op = 12

// EventSettings is the name of OpSettings and of its events.
const EventSettings = "SETTINGS"

var settingsOp = operation{
	name:        EventSettings,
	description: "shared settings changed",
	since:       1,
	validate:    (*State).validateSettings,
	apply:       applier.applySettings,
}

func (s *State) validateSettings(c *Command) string {
	if c.Settings == nil {
		return "No settings"
	}
	return c.Settings.check(s.Schema())
}

// validateOptionalSettings is like validateSettings, but accepts a command without settings.
func (s *State) validateOptionalSettings(c *Command) string {
	if c.Settings == nil {
		return ""
	}
	return s.validateSettings(c)
}

// applySettings applies OpSettings and records the differences in the history.
func (t applier) applySettings() {
	if d := t.Settings().Differences(t.c.Settings); len(d) > 0 {
		changesSites := !t.Settings().hasSameSites(t.c.Settings)
		if changesSites {
			refusal := t.carryRecordsOver(t.c.Settings)
			if refusal != "" {
				t.reject(refusal)
				return
			}
		}
		detail := strings.Join(d, ", ")
		if t.Schema() >= 3 {
			detail += describeListChanges("rules", ruleFields, t.Settings().Rules, t.c.Settings.Rules)
		}
		t.adoptSettings(t.c.Settings)
		t.addEvent(Event{Detail: detail})
		if changesSites {
			t.refreshHolds()
		}
	}
}

// adoptSettings makes s the settings of the cluster. Shorter delays and lower limits delete the
// records of removed workers, oldest first. Registered workers and their contexts are never
// deleted.
func (t applier) adoptSettings(s *Settings) {
	if len(t.Settings().Differences(s)) == 0 {
		return
	}
	old, oldSites := t.Settings(), t.sites
	oldMasked := t.Redacted().Settings()
	t.putSettings(s.clone())
	t.r.Changed, t.r.Settings = true, true
	// Archives cannot reproduce a change of only secrets, and only they have a change of masks. Neither may
	// therefore affect the rest of the state.
	if t.Schema() >= wideRedactionSchema && len(oldMasked.Differences(t.Redacted().Settings())) == 0 {
		return
	}
	t.resolveAllSites(oldSites)
	t.expire(t.r) // with a shorter delay, some records may already be due for deletion
	t.trimTombstones(t.r)
	t.trimRemoved(t.r)
	t.trimIntents(t.r)
	for _, n := range t.Nodes() {
		t.endServedOutages(n) // use_alias determines which workers can substitute for a lost one
	}
	t.claimListedHosts()
	t.trimFloatingHolders()
	t.adaptACMERecords(old.ACME)
}
