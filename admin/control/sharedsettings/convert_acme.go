package sharedsettings

import (
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// acmeInLog converts shared.acme to its replicated form.
func acmeInLog(a config.SharedACME) fsm.ACMESettings {
	return fsm.ACMESettings{Hosts: append([]string(nil), a.Hosts...), Email: a.Email, AcceptTerms: a.AcceptTerms,
		Directory: a.Directory.Or(""), Profile: a.Profile, Challenges: a.Challenges.Or(nil), EABKeyID: a.EABKeyID}
}

// acmeInFile is the inverse of acmeInLog.
func acmeInFile(a fsm.ACMESettings) config.SharedACME {
	return config.SharedACME{Hosts: a.Hosts, Email: a.Email, AcceptTerms: a.AcceptTerms, Profile: a.Profile, EABKeyID: a.EABKeyID,
		Directory:  config.Auto[string]{Given: a.Directory != "", Value: a.Directory},
		Challenges: config.Auto[[]string]{Given: len(a.Challenges) > 0, Value: a.Challenges}}
}
