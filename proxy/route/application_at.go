package route

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// ApplicationAt is like ApplicationOf, for an ordinary request below a context path. The alias can be a wildcard.
func (t *Table) ApplicationAt(alias string, path fsm.Path) appid.ID {
	f, _, _ := t.sampleRequest(nil, hostname.NormalizeAlias(alias), string(path))
	return t.ApplicationOf(&f, new(Decision))
}
