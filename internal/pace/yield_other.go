//go:build !unix

package pace

import "runtime"

// Yield only lets the runnable goroutines run, because the network poller supports no pipes here.
func Yield() { runtime.Gosched() }
