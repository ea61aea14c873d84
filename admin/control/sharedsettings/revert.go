package sharedsettings

import (
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// RevertText returns the configuration that restores the settings and static workers of then, the
// state at index in the history. It omits the number of voters, which a revert never changes. If then could not have
// shared.serve_without_site yet, that setting stays as it is now.
//
// The history has masks in place of secrets, and equal masks can hide different secrets. They are
// therefore replaced only from the very same version of the settings. Otherwise it returns an error, or
// applying the text is refused. keepsSettings reports whether it is certain that no entry with
// after < index <= to changed the settings.
func (r *Recent) RevertText(then *fsm.State, now *fsm.Settings, index uint64, keepsSettings func(after, to uint64) bool) ([]byte, error) {
	textOf := func(settings *fsm.Settings) []byte {
		shared := ToConfigWithWorkers(settings, then)
		shared.Voters.Given = false
		if then.PredatesSiteRequirement() {
			shared.ServeWithoutSite = now.ServeWithoutSite
		}
		return shared.Text()
	}
	if exact := r.At(index); exact != nil {
		return textOf(exact), nil
	}
	text := textOf(then.Settings())
	_, err := config.LoadSent("history", text)
	possibleMask := checkArchivedMasks(then)
	if err == nil && possibleMask == nil { // nothing is masked
		return text, nil
	}
	oldest, since := r.Oldest()
	if oldest != nil && index < since && keepsSettings(index, since) {
		return textOf(oldest), nil
	}
	if err == nil { // applying the text would not be refused
		return nil, possibleMask
	}
	// The refusal quotes values, in which the archives of earlier schema versions mask only some secrets.
	return textOf(then.Settings().Redacted()), nil
}
