package sim

import (
	"context"
	"os"
	"testing"
)

// TestMain lets the test binary act as the child process that Command starts for a seed.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "sim" {
		os.Exit(Command(context.Background(), os.Args[2:], os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}
