// Package panictest fails a package's tests if a component recovers from a panic during any of them.
// Without it, a test that tolerates a failed request would hide the panic.
//
//	func TestMain(m *testing.M) { goleak.VerifyTestMain(panictest.Guard(m)) }
package panictest

import (
	"fmt"
	"os"
	"sync/atomic"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/internal/panics"
)

// Provoked is the value to panic with in a test that provokes a panic on purpose.
const Provoked = "provoked by a test"

// Guard returns tests that fail, and print the stack, if a value other than Provoked is recovered.
func Guard(tests goleak.TestingM) goleak.TestingM { return guarded{tests} }

type guarded struct{ tests goleak.TestingM }

func (g guarded) Run() int {
	var unexpected atomic.Int64
	panics.Observe(func(value any, stack string) {
		if value != Provoked && unexpected.Add(1) == 1 {
			fmt.Fprintf(os.Stderr, "a request panicked: %v\n%s\n", value, stack)
		}
	})
	code := g.tests.Run()
	if n := unexpected.Load(); n > 0 {
		fmt.Fprintf(os.Stderr, "FAIL: requests that panicked: %d; the first stack is printed above\n", n)
		return 1
	}
	return code
}
