package cli

import (
	"strings"
	"testing"
)

func TestConflictingFlagsAreInvalidUsage(t *testing.T) {
	for _, command := range []string{
		"config print --effective --cluster",
		"hold --context /shop --page root_test.go --page-text b",
		"workers roll --context /shop --abandon --resume",
		"workers roll --context /shop --abandon --dry-run",
		"workers roll --context /shop --domain blue --worker w1 -- true",
	} {
		var output strings.Builder
		code := run(strings.Fields(command), strings.NewReader(""), &output, &output)
		if code != 2 || !strings.Contains(output.String(), "were all set") {
			t.Errorf("%s: exit code %d: %s", command, code, &output)
		}
	}
}

func TestFamiliarNamesGetASuggestion(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"serve -c quorate.yaml", nil, 2, "...; did you mean --config?\n...\n"},
		{"start", nil, 2, "...; did you mean serve?\n...\n"},
		{"validate quorate.yaml", nil, 2, "...; did you mean config check?\n...\n"},
		{"roll --context /shop", nil, 2, "...; did you mean workers roll?\n...\n"},
		{"workers drain w1", nil, 2, "...; did you mean \"quorate drain\"?\n...\n"},
		{"why status --bogus", nil, 2, "quorate: unknown flag: --bogus\n...\n"},
		{"nodes", nil, 2, "...; did you mean workers?\n...\n"},
	})
}
