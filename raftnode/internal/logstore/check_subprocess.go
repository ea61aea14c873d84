package logstore

import (
	"os"
	"runtime/debug"
)

// CheckAlone is like Check, for a process dedicated to the check. Corrupt pages can form a cycle or
// claim a size of terabytes, and bbolt does not validate them. CheckAlone therefore limits the
// stack and the memory, so that the process crashes instead of exhausting the host.
func CheckAlone(path string, thorough bool) error {
	debug.SetMaxStack(64 << 20)
	if f, err := os.Stat(path); err == nil {
		limitMemory(256<<20 + f.Size()/4)
	}
	return Check(path, thorough)
}
