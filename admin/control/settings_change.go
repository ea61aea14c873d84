package control

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// SettingsVersions holds the callbacks that compare and look up versions of the shared settings.
type SettingsVersions struct {
	// Base returns this replica's state and its index. If the shared settings have changed since ifIndex,
	// which can be "", it returns a *Refused that describes how.
	Base func(ifIndex string, d fsm.Disclosure) (*fsm.State, uint64, error)
	// Diff returns the value of Settings.Diff.
	Diff func(before, after *fsm.State, d fsm.Disclosure) string
	// Check returns an InvalidRequestError for a request body that must not be applied.
	Check func(text []byte, prune bool) error
	// Warnings returns the value of Settings.Warnings for a request body.
	Warnings func(text []byte) []string
	// Complete adds the default of each shared setting that a configuration omits.
	Complete func(text []byte) ([]byte, error)
	// KeepSecrets implements SettingsRequest.KeepSecrets for a request body.
	KeepSecrets func(text []byte, now *fsm.State) []byte
	// TextAt returns the configuration with all shared settings at a point in time.
	TextAt func(moment string) (text []byte, warnings []string, err error)
	// History returns the latest changes.
	History func(limit int, withDiff bool, d fsm.Disclosure) api.SettingsHistory
}

func (s *Server) getSettingsHistory(c *call, q *api.SettingsHistoryRequest) (api.SettingsHistory, error) {
	const defaultLimit = 20
	return s.cfg.Versions.History(cmp.Or(q.Limit, defaultLimit), q.Diff, c.disclosure()), nil
}

// maxSettingsAttempts limits how often a change is repeated because of concurrent changes.
const maxSettingsAttempts = 10

func (s *Server) changeSettings(c *call, q *api.SettingsRequest) (api.Settings, error) {
	if q.KeepSecrets {
		if err := s.restoreSecrets(c, q); err != nil {
			return api.Settings{}, err
		}
	}
	text, doubts, err := s.requestedSettings(c, q)
	if err != nil {
		return api.Settings{}, historyError(err)
	}
	warnings := s.cfg.Versions.warningsAbout(q.Configuration)
	s.settingsMu.Lock() // so that the changes on one replica do not fail each other's guards
	defer s.settingsMu.Unlock()
	for attempt := 1; ; attempt++ {
		if err := c.begin(); err != nil {
			return api.Settings{}, err
		}
		out, err := s.tryChangeSettings(c, q, text)
		if isGuardFailure(err) && attempt < maxSettingsAttempts {
			continue
		}
		if err != nil {
			return out, changeError(err)
		}
		out.Doubts = append(out.Doubts, doubts...)
		out.Warnings = warnings
		out.Unconfirmed = c.unconfirmed(out.Index)
		return out, nil
	}
}

// restoreSecrets replaces the masks in the body of q. Errors and warnings quote the body, so this is
// only for those who may learn the secrets.
func (s *Server) restoreSecrets(c *call, q *api.SettingsRequest) error {
	if c.user.role != api.RoleAdmin {
		return api.InvalidField("keep_secrets", "keep_secrets requires the admin role: omit it, and send the secrets")
	}
	st, _, err := s.cfg.Versions.Base(*q.IfIndex, c.disclosure())
	if err == nil {
		q.Configuration = s.cfg.Versions.KeepSecrets(q.Configuration, st)
	}
	return err
}

func isGuardFailure(err error) bool {
	refusal, ok := errors.AsType[*api.Refused](err)
	return ok && refusal.Detail == fsm.GuardFailed
}

// requestedSettings returns the configuration to apply.
func (s *Server) requestedSettings(c *call, q *api.SettingsRequest) (text []byte, warnings []string, err error) {
	versions := s.cfg.Versions
	if q.RevertTo != nil {
		if c.user.role != api.RoleAdmin { // errors and warnings would quote the earlier values
			return nil, nil, api.InvalidField("revert_to", "revert_to requires the admin role, even in a dry run: to see what has changed, use `quorate config history --diff`")
		}
		return versions.TextAt(*q.RevertTo)
	}
	text, err = checkConfiguration(q.Configuration, c.request.Header.Get("Content-Type"))
	if err == nil {
		text, err = versions.prepare(text, q.Prune)
	}
	return text, nil, err
}

func (v *SettingsVersions) warningsAbout(body []byte) []string {
	if len(body) == 0 {
		return nil
	}
	return v.Warnings(body)
}

// prepare checks a request body, and returns the configuration to apply.
func (v *SettingsVersions) prepare(body []byte, prune bool) ([]byte, error) {
	if err := v.Check(body, prune); err != nil {
		return nil, err
	}
	if prune {
		return v.Complete(body)
	}
	return body, nil
}

// tryChangeSettings makes one attempt to apply a configuration to the state of the call.
func (s *Server) tryChangeSettings(c *call, q *api.SettingsRequest, text []byte) (out api.Settings, err error) {
	ifIndex := ""
	if q.IfIndex != nil {
		ifIndex = *q.IfIndex
	}
	st, baseIndex, err := s.cfg.Versions.Base(ifIndex, c.disclosure())
	if err != nil {
		return out, err
	}
	out.BaseIndex = baseIndex
	out.Unmet = []string{}
	out.Doubts = []string{}
	if c.user.role != api.RoleAdmin {
		if st, err = s.stateForDryRun(st, text, &out); err != nil {
			return out, err
		}
	}
	commands, err := s.planSettings(st, text, &out)
	if err != nil {
		return out, err
	}
	if len(commands) > 0 {
		SetAuthor(commands, s.cfg.Operate.Replica, c.user.name, c.source())
		commands[0].Reason = cmp.Or(q.Reason, commands[0].Reason)
		st.Guard(&commands[0])
	}
	after, rejection := sharedsettings.Preview(st, commands) // once, so that all checks share its routing table
	if len(commands) > 0 || q.DryRun {
		out.Doubts = append(out.Doubts, s.cfg.Operate.Doubts(st, after, commands)...)
	}
	if len(commands) == 0 {
		return out, nil
	}
	// The refusal for the impact comes second, because the operator may force that without knowing the hazards.
	if err := s.checkHazards(st, after, text, q, &out); err != nil {
		return out, err
	}
	out.Impact = s.cfg.Impact(st, after)
	if len(out.Impact) > 0 && !q.Force && slices.ContainsFunc(out.Changes, changesSites) {
		if !q.DryRun {
			return out, refuseSites(out.Impact)
		}
		out.NeedsForce = true
		out.Doubts = append(out.Doubts, "shared.sites: this change takes applications from their clients, so it requires --force")
	}
	if refusal, ok := errors.AsType[*api.Refused](rejection); ok && strings.HasPrefix(refusal.Detail, "shared.sites") {
		return out, api.ErrorResponse(rejection).In("shared.sites") // so that the CLI can add the line
	}
	if rejection != nil {
		return out, rejection
	}
	out.Index, err = s.cfg.Operate.Fixed.Together(c.ctx, commands, q.DryRun)
	if err != nil {
		return out, err
	}
	if c.user.role != api.RoleAdmin { // otherwise the masks in a changed rule would appear as changed lines
		st = fsm.NoValues.State(st)
		after = fsm.NoValues.State(after)
	}
	out.Diff = s.cfg.Versions.Diff(st, after, c.disclosure())
	return out, nil
}

// stateForDryRun returns the state against which a role below admin tries a configuration. It has none of
// the cluster's values, so no message can quote one, and "no change" cannot confirm a guess.
func (s *Server) stateForDryRun(st *fsm.State, text []byte, out *api.Settings) (*fsm.State, error) {
	masked := fsm.NoValues.State(st)
	next, _, err := s.cfg.Operate.Settle(text, masked.Settings())
	if err != nil {
		return nil, err
	}
	for _, key := range next.ChangedKeys(fsm.NoValues.Settings(next)) {
		out.Doubts = append(out.Doubts, "the values of headers, conditions and parameters in "+key+" were not compared: that requires the admin role")
	}
	return masked.AssumingValuesOf(next), nil
}

// planSettings returns the commands that apply a configuration to st, and describes them in out.
func (s *Server) planSettings(st *fsm.State, text []byte, out *api.Settings) ([]fsm.Command, error) {
	next, changes, err := s.cfg.Operate.Settle(text, st.Settings())
	if err != nil {
		return nil, err
	}
	commands, workerChanges, err := s.cfg.Operate.Fixed.Arrange(text, st, next)
	if err != nil {
		return nil, err
	}
	out.Changes = append(append([]api.SettingChange{}, changes...), workerChanges...)
	if slices.ContainsFunc(changes, changesRules) {
		out.Unmet = append(out.Unmet, s.cfg.Operate.Unmet(next)...)
	}
	if len(changes) > 0 {
		commands = append([]fsm.Command{{Op: fsm.OpSettings, Settings: next}}, commands...)
	}
	return commands, nil
}

func changesRules(c api.SettingChange) bool { return strings.HasPrefix(c.Key, "shared.rules") }

func changesSites(c api.SettingChange) bool { return strings.HasPrefix(c.Key, "shared.sites") }

// refuseSites returns the error for a change of sites that makes the given applications unavailable.
func refuseSites(lost []string) error {
	return &api.Refused{
		Detail: "after this change of shared.sites, clients would no longer reach " + textfmt.Some(lost, 20),
		Hint: "Declare a site for each of them, or first move their workers to the site's balancer. " +
			"--dry-run shows the details, and " + forceHint,
	}
}
