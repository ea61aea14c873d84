package admin

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// LosingVersion is an application on a worker that does not have the [live version](deploying.md#the-live-version).
// No release returns it to service.
type LosingVersion struct {
	Context string `json:"context"`         // the context path
	Alias   string `json:"alias,omitempty"` // the host name that selects the application, if it needs one
	Reason  string `json:"reason"`          // why it gets no new sessions, for people
	Command string `json:"command"`         // the command that returns it to service
}

// losingVersions returns the applications of a registered worker that are not live.
func losingVersions(st *fsm.State, r fsm.JVMRoute) (list []LosingVersion) {
	n := st.Node(r)
	if n == nil {
		return nil
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if live := st.LiveVersionExcluding(n, v.Aliases, c.Path); live != nil {
				list = append(list, LosingVersion{Context: string(c.Path), Alias: appid.OfLiveVersion(st, live).Host,
					Reason: "the live version is " + live.String(), Command: commandToMakeLive(st, live, n)})
			}
		}
	}
	return slices.Compact(list)
}
