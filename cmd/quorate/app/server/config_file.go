package server

import (
	"maps"
	"os"
	"slices"
	"sync/atomic"

	"github.com/quorate/quorate/cmd/quorate/app/filewatch"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// configFile follows the configuration file without applying it, so that config_differs describes
// what the file contains now. Shared settings take effect with `quorate config apply`, not with a reload.
type configFile struct {
	current atomic.Pointer[config.Config] // the last valid contents

	// The following fields are used only by refresh.
	watched  filewatch.Files
	settings *fsm.Settings // the cluster's settings at the previous call
}

// refresh loads the file again if it has changed. It also does so if the cluster's settings have
// changed to something else, because a file that it refers to, such as an error page, may have been edited.
func (f *configFile) refresh(path string, load func() (*config.Config, error), settings *fsm.Settings, differs bool) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return // a pipe can be read only once
	}
	f.watched.Names = []string{path}
	applied := settings != f.settings && differs
	f.settings = settings
	if !f.watched.HasChanged(true) && !applied {
		return
	}
	if conf, err := load(); err == nil { // `quorate config check` and a reload report the errors
		f.current.Store(conf)
	}
}

// sharedKeyDrift returns the shared keys whose value in this replica's configuration differs from
// the cluster's, each with a description of both values.
func (s *Server) sharedKeyDrift() map[string]string {
	if s.replica.ClusterID() == "" {
		return nil
	}
	return s.drift.Keys(s.configFile.current.Load(), s.replica.State().State)
}

// warnIgnoredSharedKeys logs the shared keys in this replica's configuration file that have no
// effect. Operators may expect a reload or restart to apply them, as it does for other keys.
func (s *Server) warnIgnoredSharedKeys() {
	if keys := s.sharedKeyDrift(); len(keys) > 0 {
		s.log.Warn("shared keys of the file have no effect", "keys", slices.Sorted(maps.Keys(keys)), "do", "quorate config apply FILE")
	}
}

// countDrift returns the number of shared keys that differ in the files of all reachable replicas.
func (s *Server) countDrift() int {
	count := len(s.sharedKeyDrift())
	for _, m := range s.replica.Peers() {
		if m.Reachable {
			count += len(m.Report.Shared)
		}
	}
	return count
}
