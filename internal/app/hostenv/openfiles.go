package hostenv

import (
	"fmt"
	"log/slog"
	"math"
	"syscall"
)

// reservedFiles is the number of open files kept for all but users: Raft, gossip, workers'
// messages, operators and logs.
const reservedFiles = 1000

// FilesFor is how many open files a number of client connections needs. Each may have a
// connection to a worker, too.
func FilesFor(connections int) uint64 { return 2*uint64(connections) + reservedFiles }

// ConnectionsFor is how many client connections are possible with a limit of open files. Of a
// small limit a quarter is reserved.
func ConnectionsFor(files uint64) int {
	return int(min(math.MaxInt32, max(1, (files-min(reservedFiles, files/4))/2)))
}

// OpenFiles is the limit of open files of this process. Package os has raised the soft limit
// to the hard one at the start, and gives child processes the old one.
func OpenFiles() (uint64, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("read the open file limit: %w", err)
	}
	return uint64(limit.Cur), nil
}

// Connections is how many client connections are accepted: traffic.limits.connections, or fewer
// if the limit of open files is too low for them. Further clients get 503. Without this they
// would wait in the accept queue, since accepting them needs a file, too.
func Connections(configured int, log *slog.Logger) int {
	files, err := OpenFiles()
	if err != nil {
		log.Warn("open files", "error", err)
		return configured
	}
	possible := ConnectionsFor(files)
	switch {
	case configured == 0:
		log.Debug("open files", "limit", files, "connections", possible)
		return possible
	case configured <= possible:
		return configured
	}
	log.Warn("open files", "limit", files, "connections", configured, "need", FilesFor(configured), "lowered_to", possible,
		"advice", "raise LimitNOFILE, or lower traffic.limits.connections")
	return possible
}
