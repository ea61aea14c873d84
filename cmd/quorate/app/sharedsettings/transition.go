package sharedsettings

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// InTransition returns the settings as a cluster stores them until its upgrade from 0.8.0 is finalized. That release
// stores `balancing: round_robin` like the default, and both route alike until then. A file that has the value
// must therefore neither be refused nor reported as different.
func InTransition(s *fsm.Settings) *fsm.Settings {
	stored := *s
	stored.Applications = slices.Clone(s.Applications)
	for i := range stored.Applications {
		stored.Applications[i].IgnoresLag = false
	}
	return &stored
}
