package sharedsettings

import (
	"fmt"
	"maps"
	"sync/atomic"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// settingsDrift caches the result of differentSettings for one configuration and one version of the
// replicated settings.
type settingsDrift struct {
	cfg      *config.Config
	settings *fsm.Settings
	keys     map[string]string
}

// Drift compares a configuration file with the cluster's settings. It is used every second and comparing
// thousands of rules is slow, so it caches the comparisons. It is safe for concurrent use.
type Drift struct {
	settings atomic.Pointer[settingsDrift]
	workers  workerDrift
}

// Keys returns the shared keys whose value in conf differs from that in the state, each with a
// description of both values. The caller must not modify the result.
func (c *Drift) Keys(conf *config.Config, now *fsm.State) map[string]string {
	keys := c.differentSettings(conf, now)
	if others := c.workers.differences(conf, now); len(others) > 0 {
		keys = maps.Clone(keys)
		keys[others[0].Key] = describeDrift(others[0])
	}
	return keys
}

func (c *Drift) differentSettings(conf *config.Config, now *fsm.State) map[string]string {
	log := now.Settings()
	if last := c.settings.Load(); last != nil && last.cfg == conf && last.settings == log {
		return last.keys
	}
	own := FromConfig(conf.Shared, conf.Voters())
	compared := *log
	if !conf.Given("shared.rules") {
		compared.Rules = nil // their difference would be slow to describe, and is not reported
	}
	keys := map[string]string{}
	for _, d := range settingsDifferences(own, &compared, fsm.NoValues) { // every role reads the status
		if d.Key == "shared.voters" && !conf.Shared.Voters.Given {
			continue // "voters: auto" accepts whatever number the cluster was formed with
		}
		if conf.Given(d.Key) {
			keys[d.Key] = describeDrift(d)
		}
	}
	c.settings.Store(&settingsDrift{conf, log, keys})
	return keys
}

func describeDrift(d config.Difference) string {
	here, there := textfmt.Differing(d.A, d.B)
	return fmt.Sprintf("%s in its file, %s in the cluster", here, there)
}
