package deploy

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/clitest"
)

// writerFunc calls a function for each write.
type writerFunc func()

func (f writerFunc) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

func TestStoppedScriptReportsTheCause(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	script := rollScript{command: []string{"yes"}, output: writerFunc(cancel)}
	clitest.WantText(t, script.run(ctx, api.RollWorker{Route: "w1"}, "/shop"), "w1: yes: context canceled")
	script = rollScript{command: []string{"sleep", "30"}, timeout: time.Millisecond}
	clitest.WantText(t, script.run(t.Context(), api.RollWorker{Route: "w1"}, "/shop"), "w1: sleep: not done after 1ms (--command-timeout)")
}

func TestScriptInheritsAFileAsItsOutput(t *testing.T) {
	if got := commandOutput(&textfmt.Stream{Writer: os.Stderr}); got != os.Stderr {
		t.Errorf("got a %T", got)
	}
}
