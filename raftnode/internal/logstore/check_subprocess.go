package logstore

import (
	"os"
	"runtime/debug"
)

// CheckAlone is Check for a process that does nothing else. Damaged pages can point at each other, or say
// that they go on for terabytes, and bbolt believes them. So the stack and the memory have limits here, and
// the process ends at them.
func CheckAlone(path string, thorough bool) error {
	debug.SetMaxStack(64 << 20)
	if f, err := os.Stat(path); err == nil {
		limitMemory(256<<20 + f.Size()/4)
	}
	return Check(path, thorough)
}
