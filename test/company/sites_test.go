package company

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// The operations in this file follow sites.md. None of them changes the model, so no visitor may notice them.

var siteChores = []procedure{{"intrude"}, {"rename", "rename"}, {"redeclare"}}

// declared returns l with a balancer for each team, and with its sites in shared.sites.
func (l layout) declared() layout {
	l.isDeclared, l.isUpgrading = true, false
	for i, t := range l.teams {
		l.teams[i].balancer = t.name
	}
	return l
}

// hostsOf returns the declared hosts of a site. Visitors use the last, and each renaming replaces the others.
func (l layout) hostsOf(s site, balancer string) []string {
	host := s.hostIn(balancer)
	return []string{fmt.Sprintf("first%d.%s", l.renamings, host), fmt.Sprintf("second%d.%s", l.renamings, host), host}
}

func (l layout) declarations() (list []fsm.Site) {
	for _, t := range l.teams {
		for _, s := range t.sites {
			list = append(list, fsm.Site{Hosts: l.hostsOf(s, t.balancer), Path: s.path, Balancer: t.balancer})
		}
	}
	return list
}

// selectorOf follows "Naming an application". Successive commands use different hosts of a declared site.
func (w *world) selectorOf(a *application) string {
	switch {
	case w.isDeclared:
		hosts := w.hostsOf(a.site, a.balancer)
		return hosts[len(w.transcript)%len(hosts)] + a.path
	case w.hasNames:
		return a.host + a.path
	}
	return a.path
}

// intrude registers a worker of a further balancer that imitates x, or that has its path for all hosts.
func (w *world) intrude(x *instance, o options) {
	aliases := w.hostsOf(x.app.site, x.app.balancer)
	if o.byName {
		aliases = []string{"*"}
	}
	w.note("an intruder registers %s for %v", x.app.path, aliases)
	config := fsm.NodeConfig{Type: "http", Host: "intruder", Port: 8080, Balancer: "intruders", Domain: x.worker.domain,
		Sticky: true, Cookie: x.worker.team.cookie, PathParam: "jsessionid", MaxAttempts: 1}
	w.cluster.send("intruder",
		fsm.Command{Op: fsm.OpConfig, Config: &config},
		fsm.Command{Op: fsm.OpEnable, Aliases: aliases, Contexts: []fsm.Path{fsm.Path(x.app.path)}},
		fsm.Command{Op: fsm.OpStatus, Load: 100})
}

// rename retires two names of every site, including the first, and adds two others.
func (w *world) rename(*instance, options) {
	w.renamings++
	w.note("the sites get other names")
	w.expectSuccess(w.cluster.applySettings(w.settings()))
}

// redeclare removes the only site of a team, and reverts that change.
func (w *world) redeclare(x *instance, _ options) {
	if len(x.worker.team.sites) > 1 {
		return
	}
	w.note("the site %s is removed, and declared again", x.app)
	without := w.settings()
	without.Sites = slices.DeleteFunc(without.Sites, func(s fsm.Site) bool { return s.Balancer == x.app.balancer })
	err := w.cluster.applySettings(without)
	if err != nil && x.app.maintenance != inService && strings.Contains(err.Error(), "quorate release") {
		return
	}
	w.expectSuccess(err)
	w.expectSuccess(w.cluster.applySettings(w.settings()))
}
