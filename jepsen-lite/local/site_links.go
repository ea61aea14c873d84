package local

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// retransmitInterval is how late an MCMP message can arrive after the heal. It exceeds the time
// in which a worker registers again, so that an obsolete message can follow its correction. The relay
// delays it in place of the kernels on both sides of the cut.
const retransmitInterval = 5 * time.Second

// newWorkerName is the worker that can start in a site while that is cut off.
const newWorkerName = "new1"

// siteCutFaults returns the fault that a cut causes on each link.
func siteCutFaults(cut sites.Cut[*location]) func(link) linkFault {
	parties := func(at *location) []string {
		names := append(at.names().Peers, at.replica.Name)
		if at == cut.Site {
			names = append(names, newWorkerName)
		}
		return names
	}
	blocked := map[[2]string]bool{}
	cut.EachDirection(func(from, to *location) {
		for _, sender := range parties(from) {
			for _, receiver := range parties(to) {
				blocked[[2]string{sender, receiver}] = true
			}
		}
	})
	return func(w link) linkFault {
		switch {
		case !blocked[[2]string{w.From, w.To}]:
			return linkFault{}
		case w.Requests:
			return linkFault{Cut: true, Timeout: sites.SilenceTimeout}
		case isClusterLink(w) || isClientLink(w):
			return partition
		}
		return linkFault{Cut: true, Retransmit: retransmitInterval}
	}
}

// startSiteCut blocks the links of a cut. The returned function heals them and records the cut.
func (l *localRunner) startSiteCut(cut sites.Cut[*location]) (heal func()) {
	began := time.Now()
	l.network.NameCallers.Store(true)
	l.network.Set(siteCutFaults(cut))
	return func() {
		l.network.Set(nil)
		l.network.NameCallers.Store(false)
		for _, other := range cut.Others {
			sites.RecordCut(l.record, cut.Site.names(), other.names(), began)
		}
	}
}

// awaitSiteCut waits until the cut has blocked traffic between replicas and to or from a worker's
// web server.
func (l *localRunner) awaitSiteCut(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return localcluster.Wait(ctx, "the fault to take effect", func() error {
		met := slices.Collect(maps.Keys(l.network.Met()))
		if !slices.ContainsFunc(met, isClusterLink) || !slices.ContainsFunc(met, func(w link) bool { return w.Requests }) {
			return fmt.Errorf("only these links have blocked traffic: %v", met)
		}
		return nil
	})
}
