package cli

import (
	"runtime/debug"
	"testing"
)

func TestVersionIsReadFromBuildInfo(t *testing.T) {
	commit := []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: "0c5daa0f8a4a6ff6fcd4d8d3cbb1d3be4f1f1c55"}}
	for _, c := range []struct {
		how, main string
		settings  []debug.BuildSetting
		version   string
		revision  string
	}{
		{how: "go install …@v1.2.3", main: "v1.2.3", version: "v1.2.3"},
		{how: "go build in a clone", main: "v0.0.0-20261218173400-0c5daa0f8a4a", settings: commit, version: sourceVersion + "+0c5daa0f", revision: "0c5daa0f"},
		{how: "go build -buildvcs=false", main: "(devel)", version: sourceVersion},
		{how: "a test binary", main: "", version: sourceVersion},
	} {
		version, revision := versionFromBuildInfo(&debug.BuildInfo{Main: debug.Module{Version: c.main}, Settings: c.settings})
		if version != c.version || revision != c.revision {
			t.Errorf("%s: version %q, revision %q, want %q, %q", c.how, version, revision, c.version, c.revision)
		}
	}
}
