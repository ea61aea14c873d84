package proxy

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/internal/files"
)

// A fileServer holds the state of the rules that serve static files.
type fileServer struct {
	*files.Store
	unusableRoots atomic.Pointer[[]UnusableRoot]
}

// An UnusableRoot is the root of a rule from which this replica cannot serve files.
type UnusableRoot struct {
	Root, Reason string
	Since        time.Time
}

// maxUnusableRoots is the number of unusable roots that are logged and reported.
const maxUnusableRoots = 10

// UnusableRoots lists the roots that were missing or not allowed when they were last checked.
func (p *Proxy) UnusableRoots() []UnusableRoot {
	if list := p.files.unusableRoots.Load(); list != nil {
		return *list
	}
	return nil
}

// watchRoots checks the roots and ages the file cache once a second. It has its own goroutine,
// because a network file system can block it.
func (p *Proxy) watchRoots(ctx context.Context) {
	defer p.files.Expire() // closes its files
	for syncutil.Sleep(ctx, time.Second) == nil {
		p.files.Expire()
		p.checkRoots()
	}
}

func (p *Proxy) checkRoots() {
	var list []UnusableRoot
	before := p.UnusableRoots()
	for _, root := range p.table.Load().Roots() {
		bad, ok := errors.AsType[*allowdir.RootError](p.cfg.Files.CheckRoot(root))
		if !ok || len(list) == maxUnusableRoots {
			continue
		}
		u := UnusableRoot{root, bad.Err.Error(), time.Now()}
		if i := slices.IndexFunc(before, func(b UnusableRoot) bool { return b.Root == root }); i >= 0 {
			u.Since = before[i].Since
		} else {
			p.log.Warn("cannot serve static files", "root", root, "error", u.Reason)
		}
		list = append(list, u)
	}
	p.files.unusableRoots.Store(&list)
}
