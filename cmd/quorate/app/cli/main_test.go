package cli

import (
	"context"
	"io"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/test/panictest"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == deployArgument {
		os.Exit(runDeployCommand(os.Args[2]))
	}
	goleak.VerifyTestMain(panictest.Guard(m))
}

// run executes a command line and returns its exit code.
func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return runContext(context.Background(), args, stdin, stdout, stderr)
}
