package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
)

// ChangeSettings applies the shared section of a configuration, which must be UTF-8, or reverts to earlier settings.
func (c *Call) ChangeSettings(q *api.SettingsRequest) (out api.Settings, err error) {
	if q.KeepSecrets {
		if err := c.restoreSecrets(q); err != nil {
			return out, err
		}
	}
	text, doubts, err := c.requestedSettings(q)
	if err != nil {
		return out, err
	}
	err = c.untilNoConflict(func() (err error) {
		out, err = c.tryChangeSettings(q, text)
		return err
	})
	if err != nil {
		return out, err
	}
	out.Doubts = append(out.Doubts, doubts...)
	out.Unconfirmed = c.Unconfirmed(out.Index)
	if len(q.Configuration) > 0 {
		out.Warnings = c.bodies.Warnings(q.Configuration)
	}
	return out, nil
}

// restoreSecrets replaces the masks in the body of q. Errors and warnings quote the body, so this is
// only for callers who may learn the secrets.
func (c *Call) restoreSecrets(q *api.SettingsRequest) error {
	if c.by.Role != api.RoleAdmin {
		return api.InvalidField("keep_secrets", "keep_secrets requires the admin role: omit it, and send the secrets")
	}
	st, _, err := c.Observer.SettingsBase(*q.IfIndex, c.by.Disclosure())
	if err == nil {
		q.Configuration = sharedsettings.KeepSecrets(q.Configuration, st)
	}
	return err
}

// requestedSettings returns the configuration to apply.
func (c *Call) requestedSettings(q *api.SettingsRequest) (text []byte, doubts []string, err error) {
	if q.RevertTo != nil {
		if c.by.Role != api.RoleAdmin { // errors and warnings would quote the earlier values
			return nil, nil, api.InvalidField("revert_to", "revert_to requires the admin role, even in a dry run: to see what has changed, use `quorate config history --diff`")
		}
		text, doubts, err = c.Observer.SettingsTextAt(*q.RevertTo)
		return text, doubts, api.HistoryError(err)
	}
	text = q.Configuration
	err = c.bodies.Check(text, q.Prune)
	if err == nil && q.Prune {
		text, err = c.bodies.Complete(text)
	}
	return text, nil, err
}

// tryChangeSettings makes one attempt to apply a configuration.
func (c *Call) tryChangeSettings(q *api.SettingsRequest, text []byte) (api.Settings, error) {
	out := api.Settings{Unmet: []string{}, Doubts: []string{}}
	st, baseIndex, err := c.Observer.SettingsBase(*cmp.Or(q.IfIndex, new("")), c.by.Disclosure())
	if err == nil && c.by.Role != api.RoleAdmin {
		st, err = c.stateForDryRun(st, text, &out)
	}
	if err != nil {
		return out, err
	}
	out.BaseIndex = baseIndex
	commands, err := c.planSettings(st, text, &out)
	if err != nil || (len(commands) == 0 && !q.DryRun) {
		return out, err
	}
	if len(commands) > 0 {
		commands[0].Reason = cmp.Or(q.Reason, commands[0].Reason)
		st.Guard(&commands[0])
	}
	change := c.plan(whatif.Settings, commands...)
	change.Before = st
	change.Force = q.Force
	change.IsRevert = q.RevertTo != nil
	change.DryRun = q.DryRun
	change.Workers = c.bodies.Workers(text)
	change.Listeners = c.LocalConfig().Traffic.Listeners
	if len(commands) > 0 {
		out.Impact = change.Impact() // first, because the view lacks the workers that the change removes
	}
	done, err := c.commit(change)
	if err != nil {
		return out, err
	}
	out.Index = done.index
	out.NeedsForce = done.NeedsForce
	out.Doubts = append(out.Doubts, done.Warnings...)
	out.Diff = c.diffOf(change)
	return out, nil
}

func (c *Call) diffOf(change *whatif.Change) string {
	before, after := change.Before, change.After()
	if c.by.Role != api.RoleAdmin { // otherwise the masks in a changed rule would appear as changed lines
		before = fsm.NoValues.State(before)
		after = fsm.NoValues.State(after)
	}
	return sharedsettings.Diff(before, after, c.by.Disclosure())
}

// stateForDryRun returns the state against which a role below admin tries a configuration. It has none of
// the cluster's values, so no message can quote one, and "no change" cannot confirm a guess.
func (c *Call) stateForDryRun(st *fsm.State, text []byte, out *api.Settings) (*fsm.State, error) {
	masked := fsm.NoValues.State(st)
	next, _, err := c.mergeSettings(text, masked.Settings())
	if err != nil {
		return nil, err
	}
	for _, key := range next.ChangedKeys(fsm.NoValues.Settings(next)) {
		out.Doubts = append(out.Doubts, "the values of headers, conditions and parameters in "+key+" were not compared: that requires the admin role")
	}
	return masked.AssumingValuesOf(next), nil
}

// planSettings returns the commands that apply a configuration to st, and describes them in out.
func (c *Call) planSettings(st *fsm.State, text []byte, out *api.Settings) ([]fsm.Command, error) {
	next, changes, err := c.mergeSettings(text, st.Settings())
	if err != nil {
		return nil, err
	}
	commands, workerChanges, err := c.bodies.PlanStaticWorkers(text, st, next)
	if err != nil {
		return nil, err
	}
	out.Changes = append(append([]api.SettingChange{}, changes...), workerChanges...)
	if slices.ContainsFunc(changes, changesRules) {
		out.Unmet = append(out.Unmet, c.unmetNeeds(next)...)
	}
	if len(changes) > 0 {
		commands = append([]fsm.Command{{Op: fsm.OpSettings, Settings: next}}, commands...)
	}
	return commands, nil
}

func changesRules(c api.SettingChange) bool { return strings.HasPrefix(c.Key, "shared.rules") }
