package sharedsettings

import (
	"errors"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// Complete adds the defaults of the shared settings that a configuration omits.
func (b *Bodies) Complete(text []byte) ([]byte, error) {
	conf, err := b.load(text)
	if err != nil {
		return nil, err
	}
	if !conf.Given("shared") {
		return nil, api.InvalidRequestError{Field: "shared", Err: errors.New("the shared section is missing or empty, so prune would reset all shared settings")}
	}
	return conf.Shared.Text(), nil
}

// Merge applies the shared section of a configuration to the current settings, and returns the new
// settings and the changes. The number of voters changes only if the section specifies a number, and
// never on a standalone replica.
func (b *Bodies) Merge(section []byte, now *fsm.Settings, standalone bool) (*fsm.Settings, []api.SettingChange, error) {
	conf, err := b.load(section)
	if err != nil {
		return nil, nil, err
	}
	if err := conf.checkRules(); err != nil {
		return nil, nil, InvalidKeyError(err)
	}
	held := ToConfig(now)
	want := conf.Over(held)
	if err := checkSiteBalancers(conf.Config, want); err != nil {
		return nil, nil, InvalidKeyError(err)
	}
	if !want.Voters.Given || standalone {
		want.Voters = held.Voters
	}
	next := FromConfig(want, want.Voters.Value)
	next.Recalculation = now.Recalculation // otherwise the history would show a change that nobody made
	if err := checkMasks(now, next); err != nil {
		return nil, nil, err
	}
	return next, Changes(now, next), nil
}

// Changes lists the keys whose values differ.
func Changes(now, next *fsm.Settings) (changes []api.SettingChange) {
	for _, d := range settingsDifferences(now, next, fsm.OrdinaryValues) {
		changes = append(changes, api.SettingChange{Key: d.Key, From: d.A, To: d.B})
	}
	return changes
}
