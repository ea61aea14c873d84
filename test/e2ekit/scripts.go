package e2ekit

import (
	"fmt"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// RunScripts is like testscript.Run, but a script also fails if its output reports a panic.
func RunScripts(t *testing.T, p testscript.Params) { testscript.RunT(scriptT{t}, p) }

// scriptT implements testscript.T.
type scriptT struct{ *testing.T }

func (t scriptT) Run(name string, f func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { f(scriptT{t}) })
}

// Verbose makes testscript log the output of all processes, including those in the background.
func (scriptT) Verbose() bool { return true }

func (t scriptT) Log(args ...any) {
	t.T.Log(args...)
	FailOnPanic(t.T, fmt.Sprint(args...))
}
