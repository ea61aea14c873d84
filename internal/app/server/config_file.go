package server

import (
	"os"
	"sync/atomic"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// configFile follows the configuration file without applying it, so that config_differs describes
// what the file contains now. Shared settings take effect with `quorate config apply`, not with a reload.
type configFile struct {
	current atomic.Pointer[config.Config] // the last valid contents

	// The following fields are used only by refresh.
	watched  watchedFiles
	settings *fsm.Settings // the cluster's settings at the previous call
}

// refresh loads the file again if it has changed. It also does so if the cluster's settings have
// changed to something else, because a file that it refers to, such as an error page, may have been edited.
func (f *configFile) refresh(path string, load func() (*config.Config, error), settings *fsm.Settings, differs bool) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return // a pipe can be read only once
	}
	f.watched.files = []string{path}
	applied := settings != f.settings && differs
	f.settings = settings
	if !f.watched.hasChanged(true) && !applied {
		return
	}
	if conf, err := load(); err == nil { // `quorate config check` and a reload report the errors
		f.current.Store(conf)
	}
}
