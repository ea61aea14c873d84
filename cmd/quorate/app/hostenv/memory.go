package hostenv

import (
	"log/slog"
	"math"
	"runtime/debug"
	"sync"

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

// reserved is the part of the replica's soft memory limit that this process leaves to others.
var reserved struct {
	sync.Mutex
	bytes int64
}

// MemoryLimit returns the replica's soft memory limit in bytes, or 0 if there is none.
func MemoryLimit() int64 {
	reserved.Lock()
	defer reserved.Unlock()
	return wholeLimit()
}

// wholeLimit implements MemoryLimit. The caller must have locked reserved.
func wholeLimit() int64 {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return 0
	}
	return limit + reserved.bytes
}

// minOwnMemory is enough for a process with little traffic.
const minOwnMemory = 64 << 20

// ReserveMemory sets Go's soft limit to what the replica's other processes leave of MemoryLimit. This process
// keeps at least a quarter and minOwnMemory, because it would otherwise do little but collect garbage.
func ReserveMemory(usedByOthers int64) {
	reserved.Lock()
	defer reserved.Unlock()
	if limit := wholeLimit(); limit > 0 {
		spare := max(0, limit-max(limit/4, minOwnMemory))
		reserved.bytes = min(usedByOthers, spare)
		debug.SetMemoryLimit(limit - reserved.bytes)
	}
}

// replacedGCPercent keeps the heap of a replaced process close to what its connections need.
const replacedGCPercent = 10

// YieldMemory makes a replaced process leave the rest of a memory limit to its successor.
func YieldMemory() {
	if MemoryLimit() > 0 {
		debug.SetGCPercent(replacedGCPercent)
		debug.FreeOSMemory()
	}
}
