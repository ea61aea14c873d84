package health

import (
	"fmt"
	"time"
)

// liveSettings is an immutable version of the settings that Reconfigure can change.
type liveSettings struct {
	Settings
	preserveHost bool
}

// settings returns the settings in effect. Checker.Config holds only their initial values.
func (c *Checker) settings() *liveSettings { return c.live.Load() }

// Reconfigure replaces the settings and Config.PreserveHost. Workers keep their health state. On
// error, nothing changes.
func (c *Checker) Reconfigure(s Settings, preserveHost bool) error {
	switch s.Probe {
	case "", "auto", "options", "get", "head", "tcp", "none":
	default:
		return fmt.Errorf("health probe %q: must be auto, options, get, head, tcp or none", s.Probe)
	}
	if s.Interval <= 0 {
		s.Interval = 5 * time.Second
	}
	s.Fails = max(s.Fails, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.live.Swap(&liveSettings{s, preserveHost})
	if !c.started || previous.Settings == s {
		return nil
	}
	for w := range c.watched {
		if previous.Probe == "none" {
			w.checked.Store(true) // Checked must not become false again
		}
		w.stopProbing()
		w.startProbing()
	}
	return nil
}

// RecheckIfSuspect probes a suspect worker in the background. Call it after a change of the
// settings, which may have been the cause.
func (w *Worker) RecheckIfSuspect() {
	w.mu.Lock()
	running := w.probe
	w.mu.Unlock()
	c := w.checker
	c.goProbe(func() {
		if running != nil {
			<-running.done // it still uses the previous settings
		}
		if w.node.Suspect() {
			w.runOrJoinProbe(c.ctx, c.settings().Fails)
		}
	})
}
