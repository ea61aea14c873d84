package hostenv

import (
	"log/slog"
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// heapShare is the part of a container's or unit's memory for the Go runtime. The rest is for the binary, the
// mapped Raft log and the socket buffers, which count towards the same limit.
const heapShare = 0.75

// LimitMemory derives Go's soft memory limit from the process's cgroup, unless GOMEMLIMIT is set.
func LimitMemory(log *slog.Logger) { limitMemory(log, memlimit.FromCgroup) }

func limitMemory(log *slog.Logger, provider memlimit.Provider) {
	_, err := memlimit.Set(memlimit.WithProvider(provider), memlimit.WithRatio(heapShare))
	if err != nil {
		log.Debug("no memory limit found", "error", err)
	}
	if limit := MemoryLimit(); limit > 0 {
		log.Info("memory limited", "bytes", limit)
	}
}

// MemoryLimit returns Go's soft memory limit in bytes, or 0 if there is none.
func MemoryLimit() int64 {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return 0
	}
	return limit
}
