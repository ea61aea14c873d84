package sharedsettings

import (
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// RevertText returns the configuration that restores the settings and static workers of then, the
// state at index in the history. It omits the number of voters, which a revert never changes.
//
// The history has masks in place of secrets, and equal masks can hide different secrets. They are
// therefore replaced only from the very same version of the settings. Otherwise it returns an error, or
// applying the text is refused. keepsSettings reports whether it is certain that no entry with
// after < index <= to changed the settings.
func (r *Recent) RevertText(then *fsm.State, index uint64, keepsSettings func(after, to uint64) bool) ([]byte, error) {
	if exact := r.At(index); exact != nil {
		return textWithoutVoters(exact, then), nil
	}
	text := textWithoutVoters(then.Settings(), then)
	_, err := config.LoadSent("history", text)
	possibleMask := checkArchivedMasks(then)
	if err == nil && possibleMask == nil { // nothing is masked
		return text, nil
	}
	oldest, since := r.Oldest()
	if oldest != nil && index < since && keepsSettings(index, since) {
		return textWithoutVoters(oldest, then), nil
	}
	if err == nil { // applying the text would not be refused
		return nil, possibleMask
	}
	// The refusal quotes values, in which the archives of earlier schema versions mask only some secrets.
	return textWithoutVoters(then.Settings().Redacted(), then), nil
}

func textWithoutVoters(settings *fsm.Settings, s *fsm.State) []byte {
	shared := ToConfigWithWorkers(settings, s)
	shared.Voters.Given = false
	return shared.Text()
}
