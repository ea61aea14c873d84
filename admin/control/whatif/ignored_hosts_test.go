package whatif

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestWarningAboutHostsThatSitesOverride(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Sites = []fsm.Site{{Hosts: []string{"b.example", "a.example"}, Path: "/", Balancer: "shop"}}
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	for _, c := range []struct {
		balancer, hosts string
		warns           bool
	}{
		{"shop", "a.example", true},
		{"shop", "a.example b.example", false},
		{"shop", "", false},
		{"other", "c.example", false},
	} {
		w := config.Worker{Name: "w", URL: "http://10.0.0.5:9000", Contexts: []string{"/"}, Balancer: c.balancer, Hosts: strings.Fields(c.hosts)}
		got := strings.Join(warningsAfter(s, sharedsettings.RegistrationCommands(w, nil)), "\n")
		if strings.Contains(got, "the hosts of w have no effect") != c.warns {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
