package route

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
)

// An aliasIndex lists the contexts of one table by canonical alias and path. It is built on first
// use, because only the reports on drains under a host name need it.
type aliasIndex struct {
	once     sync.Once
	contexts map[appid.ID][]*Context
}

func (x *aliasIndex) build(t *Table) {
	x.contexts = map[appid.ID][]*Context{}
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			e := &w.entries[i]
			for _, alias := range e.aliases.raw {
				if e.aliases.owner == "" && t.state.SiteAt(alias, e.id.path) != nil {
					continue // the name belongs to a declared site
				}
				id := appid.ID{Host: fsm.CanonicalHost(alias), Path: e.id.path}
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

// receiversOf returns the contexts that can receive the requests for a selector with a host: those
// with the closest alias, and those with the alias "*".
func (t *Table) receiversOf(id appid.ID) []*Context {
	x := t.byAlias
	x.once.Do(func() { x.build(t) })
	catchAll := x.contexts[appid.ID{Host: "*", Path: id.Path}]
	if t.state.SiteAt(id.Host, id.Path) != nil {
		catchAll = nil
	}
	for alias := range appid.AliasesFor(id.Host) {
		if named := x.contexts[appid.ID{Host: alias, Path: id.Path}]; len(named) > 0 && alias != "*" {
			return slices.Concat(named, catchAll)
		}
	}
	return catchAll
}
