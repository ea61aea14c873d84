package sharedsettings

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// Preview returns the state after the commands, and an error for the first that it rejects.
func Preview(st *fsm.State, commands []fsm.Command) (after *fsm.State, refusal error) {
	for _, c := range commands {
		next, result := fsm.Preview(st, c)
		if why := cmp.Or(st.NotYet(&c), result.Mess); why != "" && refusal == nil {
			refusal = &api.Refused{Detail: strings.Join(textfmt.NonEmpty(string(c.Route), why), ": ")}
		}
		st = next
	}
	return st, refusal
}
