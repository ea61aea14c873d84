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
	ofSites  map[appid.ID][]*Context // only those of declared sites
}

func (x *aliasIndex) build(t *Table) {
	x.contexts, x.ofSites = map[appid.ID][]*Context{}, map[appid.ID][]*Context{}
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			e := &w.entries[i]
			for _, alias := range e.aliases.raw {
				id := appid.ID{Host: fsm.CanonicalHost(alias), Path: e.id.path}
				if e.aliases.owner != "" {
					x.ofSites[id] = append(x.ofSites[id], e.context)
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
	if resolved, _ := appid.Resolve(t.state, id, ""); len(x.ofSites[resolved]) > 0 {
		return x.ofSites[resolved]
	}
	catchAll := x.contexts[appid.ID{Host: "*", Path: id.Path}]
	for alias := range appid.AliasesFor(id.Host) {
		if named := x.contexts[appid.ID{Host: alias, Path: id.Path}]; len(named) > 0 && alias != "*" {
			return slices.Concat(named, catchAll)
		}
	}
	return catchAll
}
