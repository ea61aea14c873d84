package logstore

import (
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// limitMemory limits the data segment of this process to its current size plus the given number of
// bytes.
func limitMemory(more int64) {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return
	}
	pages := strings.Fields(string(text)) // the fields are: size, resident, shared, text, lib, data, dt
	if len(pages) < 6 {
		return
	}
	data, err := strconv.ParseInt(pages[5], 10, 64)
	if err != nil {
		return
	}
	limit := uint64(data*int64(os.Getpagesize()) + more)
	_ = unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit, Max: limit}) // best effort: the check also works without a limit
}
