package sharedsettings

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// RevertText returns the configuration that restores the settings and static workers of then, the
// state at index in the history. It omits the number of voters, which a revert never changes. If then could not have
// shared.serve_without_site yet, that setting stays as it is now.
//
// The history has masks in place of secrets, and equal masks can hide different secrets. A mask is therefore
// replaced only if its rule or application is known not to have changed since. Otherwise it returns an error.
func (r *Recent) RevertText(then *fsm.State, now *fsm.Settings, index uint64, settingsAfter SettingsAfter) ([]byte, error) {
	textOf := func(settings *fsm.Settings) []byte {
		shared := toApplicableConfig(settings, then)
		shared.Voters.Given = false
		if then.PredatesSiteRequirement() {
			shared.ServeWithoutSite = now.ServeWithoutSite
		}
		return shared.Text()
	}
	// unmasked returns the text for settings that have no mask, and otherwise an error.
	unmasked := func(settings *fsm.Settings) ([]byte, error) {
		text := textOf(settings)
		_, err := config.LoadSent("history", text)
		if err == nil {
			return text, checkArchivedMasks(then.Schema(), settings)
		}
		all, _ := errors.AsType[config.Errors](err)
		if i := slices.IndexFunc(all.List, config.Error.IsMaskedSecret); i >= 0 {
			return nil, forgottenSecretError(all.List[i].Key)
		}
		// Applying it is refused. The refusal quotes values, in which the archives of earlier schema versions mask only some secrets.
		return textOf(settings.Redacted()), nil
	}
	if exact := r.At(index); exact != nil {
		return textOf(exact), nil
	}
	text, err := unmasked(then.Settings())
	oldest, since := r.Oldest()
	if err == nil || oldest == nil || index >= since {
		return text, err
	}
	versions, ok := settingsAfter(then, index, since)
	if !ok {
		return nil, err
	}
	if len(versions) == 0 {
		return textOf(oldest), nil
	}
	restored := oldest
	for _, masked := range slices.Backward(slices.Insert(versions, 0, then.Settings())) {
		restored = withSecretsOf(restored, masked)
	}
	return unmasked(restored)
}

// SettingsAfter is the type of eventlog.Log.SettingsAfter.
type SettingsAfter func(then *fsm.State, after, to uint64) (versions []*fsm.Settings, ok bool)

// withSecretsOf returns the masked settings before a change, with the secrets of the rules and applications that
// precede and follow the changed ones. The description of a change shows only that those are the same.
func withSecretsOf(after, before *fsm.Settings) *fsm.Settings {
	restored := *before
	restored.Rules = withUnchangedEnds(before.Rules, after.Rules, func(r fsm.Rule) *fsm.Settings {
		return &fsm.Settings{Rules: []fsm.Rule{r}}
	})
	restored.Applications = withUnchangedEnds(before.Applications, after.Applications, func(a fsm.Application) *fsm.Settings {
		return &fsm.Settings{Applications: []fsm.Application{a}}
	})
	return &restored
}

// withUnchangedEnds returns a copy of before that has the items of after at both ends, as far as they differ only in
// their secrets. settingsWith returns settings with nothing but one item.
func withUnchangedEnds[T any](before, after []T, settingsWith func(T) *fsm.Settings) []T {
	lookAlike := func(a, b T) bool { return len(settingsWith(a).Redacted().ChangedKeys(settingsWith(b).Redacted())) == 0 }
	list := slices.Clone(before)
	first := 0
	for ; first < min(len(list), len(after)) && lookAlike(list[first], after[first]); first++ {
		list[first] = after[first]
	}
	for n := 1; first+n <= min(len(list), len(after)) && lookAlike(list[len(list)-n], after[len(after)-n]); n++ {
		list[len(list)-n] = after[len(after)-n]
	}
	return list
}

func forgottenSecretError(key string) error {
	err := fmt.Errorf("%s can have had a secret that this replica no longer knows; "+
		"try a replica that has been running for longer, or edit the setting and enter the secret", key)
	return endpoint.WithCode(api.InvalidRequestError{Field: key, Err: err}, endpoint.MaskedSecret)
}
