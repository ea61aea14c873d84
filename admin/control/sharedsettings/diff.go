package sharedsettings

import (
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/linediff"
)

// Diff returns the change of the shared settings, including the static workers, as a unified diff
// of YAML. A changed secret appears as a changed line, but is masked.
func Diff(a, b *fsm.State, d fsm.Disclosure) string {
	hunks := linediff.Unified(settingsLines(a, d), settingsLines(b, d))
	if hunks == "" {
		return ""
	}
	return "--- before\n+++ after\n" + hunks
}

func settingsLines(s *fsm.State, d fsm.Disclosure) []linediff.Line {
	plain := ToConfigWithWorkers(s.Settings(), s).Lines()
	masked := plain
	if hidden := d.Settings(s.Settings()); hidden != s.Settings() {
		masked = ToConfigWithWorkers(hidden, s).Lines() // masking changes only the contents of lines
	}
	lines := make([]linediff.Line, len(plain))
	for i, l := range plain {
		lines[i] = linediff.Line{Text: l.Text, Shown: masked[i].Text, Block: l.Key}
	}
	return lines
}

// ToConfigWithWorkers returns settings in the form of a configuration, with the static workers of s.
func ToConfigWithWorkers(settings *fsm.Settings, s *fsm.State) config.Shared {
	shared := ToConfig(settings)
	shared.Voters.Given = settings.Voters > 0
	shared.Workers = SortedWorkers(StaticWorkers(s, settings.DefaultBalancer))
	return shared
}

// toApplicableConfig is like ToConfigWithWorkers, but says that the workers without hosts are meant for all. Applying
// the result is otherwise refused beside a named site.
func toApplicableConfig(settings *fsm.Settings, s *fsm.State) config.Shared {
	shared := ToConfigWithWorkers(settings, s)
	for i, w := range shared.Workers {
		if len(w.Hosts) == 0 && !w.IsTCP() && len(s.SitesOf(fsm.Lower(w.Balancer))) == 0 {
			shared.Workers[i].Hosts = []string{EveryHost}
		}
	}
	return shared
}
