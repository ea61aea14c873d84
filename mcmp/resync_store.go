package mcmp

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/resyncfile"
)

// A restart loses the local records, but their workers still believe that they apply.
// The data directory therefore lists those workers, and after a start they must all send their
// contexts again. A goroutine of its own writes the list, so that no reply waits for the disk.

// maxFinalSaveTime is how long a shutdown waits for the last write, because the disk can stall.
const maxFinalSaveTime = time.Second

// loadResyncs requests the registration of the workers that the data directory lists, or of all workers if
// the list is unreadable.
func (s *Server) loadResyncs() {
	if s.cfg.DataDir == "" || planted.ForgottenDeployment.On() {
		return
	}
	saved, err := resyncfile.Read(s.cfg.DataDir)
	if err != nil {
		s.log.Warn("cannot read the workers to resynchronize, so all workers must send their contexts again", "error", err)
		saved.Workers = resyncfile.AllWorkers(s.cfg.State())
	}
	for _, r := range saved.Workers {
		s.registrations.setRequested(r, true)
	}
	for _, r := range saved.Deferred {
		s.registrations.deferRequest(r)
	}
	s.stopDisplaced(saved.Displaced)
	s.savedResyncs = saved
	s.forgotten = forgottenWorkers{saved.Workers, saved.Paths, time.Now().Add(registrationPeriods * defaultPeriod)}
}

// forgottenWorkers are the workers whose local records the last restart has lost.
type forgottenWorkers struct {
	routes []fsm.JVMRoute
	paths  []fsm.Path // of their contexts that the log lacks
	until  time.Time  // the workers that still run have registered again by then
}

// LacksRegistrations reports whether a worker may have applications that this replica has forgotten in its
// restart, because that worker has yet to register again.
func (s *Server) LacksRegistrations() bool {
	if !time.Now().Before(s.forgotten.until) {
		return false
	}
	return slices.ContainsFunc(s.forgotten.routes, func(r fsm.JVMRoute) bool {
		n := localstate.Live(s.cfg.Local(), r)
		isIncomplete := n == nil || n.New // a worker's contexts follow its CONFIG
		return isIncomplete || s.registrations.get(r).isRequested
	})
}

// ForgottenPaths returns the paths of the contexts that this replica has forgotten in its restart, for as long as
// it lacks registrations. The caller must not modify the result.
func (s *Server) ForgottenPaths() []fsm.Path {
	if len(s.forgotten.paths) == 0 || !s.LacksRegistrations() {
		return nil
	}
	return s.forgotten.paths
}

// unstoredPaths returns the sorted paths of the contexts that a restart would forget, or that the last one has.
func (s *Server) unstoredPaths() []fsm.Path {
	paths := slices.Clone(s.ForgottenPaths())
	for _, r := range s.registrations.routesThat((*registration).isLocal) {
		stored := contextsOf(localstate.Live(s.cfg.State(), r))
		for _, c := range contextsOf(localstate.Live(s.cfg.Local(), r)) {
			if !slices.ContainsFunc(stored, func(x believedContext) bool { return x.path == c.path }) {
				paths = append(paths, c.path)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// unconfirmedWorkers returns the sorted workers whose contexts might differ from the stored ones.
func (s *Server) unconfirmedWorkers() []fsm.JVMRoute {
	return s.registrations.routesThat(func(x *registration) bool {
		for _, b := range x.beliefs {
			if b.unconfirmed {
				return true
			}
		}
		return x.isRequested
	})
}

// startSavingResyncs keeps the list in the data directory up to date until the returned function is
// called.
func (s *Server) startSavingResyncs() (stop func()) {
	if s.cfg.DataDir == "" {
		return func() {}
	}
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-s.registrations.mustSave:
			case <-tick.C:
			case <-stopping:
				s.saveResyncs()
				return
			}
			s.saveResyncs()
		}
	}()
	return func() {
		close(stopping)
		select {
		case <-stopped:
		case <-time.After(maxFinalSaveTime):
		}
	}
}

// saveResyncs writes the list if it has changed since the last successful write.
func (s *Server) saveResyncs() {
	content := resyncfile.Content{
		Workers:   s.unconfirmedWorkers(),
		Deferred:  s.registrations.routesThat(func(x *registration) bool { return x.isDeferred }),
		Displaced: s.findDisplaced(s.savedResyncs.Displaced),
		Paths:     s.unstoredPaths(),
	}
	if content.Equal(s.savedResyncs) {
		return
	}
	err := resyncfile.Write(s.cfg.DataDir, content)
	if err == nil {
		s.savedResyncs = content
	} else if s.refusalLog.shouldLog(resyncfile.Name) {
		s.log.Warn("cannot save the workers to resynchronize", "error", err)
	}
}
