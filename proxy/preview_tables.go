package proxy

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// previewLifetime is long enough for the pause between two checks of one change.
const previewLifetime = 3 * time.Second

// previews holds the tables of the last two states: those before and after a change.
var previews previewCache

type previewCache struct {
	mu     sync.Mutex
	tables []*route.Table // the most recently used last
	uses   int
}

// PreviewTableOf is like TableOf, but the many checks of one change share the table, because compiling
// thousands of sites takes about a second. The caller must not record anything in it, such as
// reachability.
func PreviewTableOf(s *fsm.State) *route.Table { return previews.tableOf(s) }

func (c *previewCache) tableOf(s *fsm.State) (t *route.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.IndexFunc(c.tables, func(t *route.Table) bool { return t.State() == s })
	if at >= 0 {
		t = c.tables[at]
		c.tables = slices.Delete(c.tables, at, at+1)
	} else {
		c.tables = slices.Delete(c.tables, 0, max(0, len(c.tables)-1)) // first, so that its memory can be reused
		t = TableOf(s)
	}
	c.tables = append(c.tables, t)
	c.uses++
	uses := c.uses
	time.AfterFunc(previewLifetime, func() { c.clearIfUnusedSince(uses) })
	return t
}

func (c *previewCache) clearIfUnusedSince(uses int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.uses == uses {
		c.tables = nil
	}
}
