package admin

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// losingVersions returns the applications of a registered worker that are not live.
func losingVersions(st *fsm.State, r fsm.JVMRoute) (list []api.LosingVersion) {
	n := st.Node(r)
	if n == nil {
		return nil
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if live := st.LiveVersionExcluding(n, v.Aliases, c.Path); live != nil {
				list = append(list, api.LosingVersion{Context: string(c.Path), Alias: appid.OfLiveVersion(st, live).Host,
					Reason: "the live version is " + live.String(), Command: commandToMakeLive(st, live, n)})
			}
		}
	}
	return slices.Compact(list)
}
