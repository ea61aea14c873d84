package route

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// An aliasIndex lists the contexts of one table by canonical alias and path. It is built on first
// use, because only the reports on drains under a host name need it.
type aliasIndex struct {
	once     sync.Once
	contexts map[appid.ID][]*Context
	ofSites  map[appid.ID][]*entry // only those of declared sites

	outer map[fsm.Path][]*Context // by the path of the declared site that they serve from outside
}

func (x *aliasIndex) build(t *Table) {
	x.contexts, x.ofSites = map[appid.ID][]*Context{}, map[appid.ID][]*entry{}
	x.outer = map[fsm.Path][]*Context{}
	sitePaths := appid.SitePathsOf(t.state)
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			e := &w.entries[i]
			if path := sitePaths.Of(e.aliases.owner, e.aliases.raw, e.id.path); path != "" {
				x.outer[path] = append(x.outer[path], e.context)
			}
			for _, alias := range e.aliases.raw {
				id := appid.ID{Host: fsm.CanonicalHost(alias), Path: e.id.path}
				if e.aliases.owner != "" {
					x.ofSites[id] = append(x.ofSites[id], e)
				}
				if e.aliases.matchesAll {
					id.Host = "*"
				}
				if list := x.contexts[id]; len(list) == 0 || list[len(list)-1] != e.context {
					x.contexts[id] = append(list, e.context)
				}
			}
		}
	})
}

// receiversOf returns the contexts that can receive the requests for a selector with a host: those of its declared
// site. If there are none, they are those with the closest alias or the alias "*", which a rule can also select.
func (t *Table) receiversOf(id appid.ID) []*Context {
	x := t.byAlias
	x.once.Do(func() { x.build(t) })
	if list := x.receiversInSite(t.state, id); len(list) > 0 {
		return list
	}
	catchAll := x.contexts[appid.ID{Host: "*", Path: id.Path}]
	for alias := range appid.AliasesFor(id.Host) {
		if named := x.contexts[appid.ID{Host: alias, Path: id.Path}]; len(named) > 0 && alias != "*" {
			return slices.Concat(named, catchAll)
		}
	}
	return catchAll
}

// outerContextsAt returns the contexts that serve the declared sites at a path from outside that path.
func (t *Table) outerContextsAt(path fsm.Path) []*Context {
	if t.sites == nil || !t.sites.hasPaths {
		return nil
	}
	x := t.byAlias
	x.once.Do(func() { x.build(t) })
	return x.outer[path]
}

// receiversInSite returns the contexts of the declared site to which a selector belongs.
func (x *aliasIndex) receiversInSite(s *fsm.State, id appid.ID) (list []*Context) {
	id, _ = appid.Resolve(s, id, "")
	for _, path := range append(s.OuterContexts(id.Host, id.Path), id.Path) {
		for _, e := range x.ofSites[appid.ID{Host: id.Host, Path: path}] {
			if !s.IsNameOfAnotherSite(id.Host, id.Path, e.aliases.raw, e.aliases.owner) {
				list = append(list, e.context)
			}
		}
	}
	return list
}
