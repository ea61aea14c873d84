package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/clitest"
)

// This file has the helpers of the tests that run commands against prepared responses.

// A stubbedCommand is a command line with the responses that it receives, and its result.
type stubbedCommand struct {
	command string
	replica clitest.Stubs
	code    int
	output  string // both streams, with lb1 for the replica's address
}

func runStubbed(t *testing.T, commands []stubbedCommand) {
	t.Helper()
	for _, c := range commands {
		t.Run(c.command, func(t *testing.T) {
			addr := c.replica.Start(t)
			t.Setenv("QUORATE_ADDR", addr)
			var output strings.Builder
			code := run(strings.Fields(c.command), strings.NewReader(""), &output, &output)
			if code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			clitest.WantText(t, strings.ReplaceAll(output.String(), addr, "lb1"), c.output)
		})
	}
}
