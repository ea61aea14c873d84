package server

import (
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/linediff"
)

// SettingsDiff returns the change of the shared settings, including the static workers, as a unified diff
// of YAML. A changed secret appears as a changed line, but is masked.
func SettingsDiff(a, b *fsm.State) string {
	hunks := linediff.Unified(settingsLines(a), settingsLines(b))
	if hunks == "" {
		return ""
	}
	return "--- before\n+++ after\n" + hunks
}

func settingsLines(s *fsm.State) []linediff.Line {
	plain := sharedWithWorkers(s.Settings(), s).Lines()
	masked := plain
	if hidden := s.Redacted().Settings(); hidden != s.Settings() {
		masked = sharedWithWorkers(hidden, s).Lines() // masking changes only the contents of lines
	}
	lines := make([]linediff.Line, len(plain))
	for i, l := range plain {
		lines[i] = linediff.Line{Text: l.Text, Shown: masked[i].Text, Block: l.Key}
	}
	return lines
}

// sharedWithWorkers returns settings in the form of a configuration, with the static workers of s.
func sharedWithWorkers(settings *fsm.Settings, s *fsm.State) config.Shared {
	shared := sharedOf(settings)
	shared.Voters.Given = settings.Voters > 0
	shared.Workers = sortedWorkers(staticWorkers(s, settings.DefaultBalancer))
	return shared
}
