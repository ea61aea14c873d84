package hostenv

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"

	"github.com/quorate/quorate/internal/fsutil"
)

// reservedFiles is the number of file descriptors reserved for everything except client traffic:
// Raft, gossip, MCMP, the admin port and logs.
const reservedFiles = 1000

// FilesFor returns the number of file descriptors needed for the given number of client
// connections, each of which can also have a worker connection.
func FilesFor(connections int) uint64 { return 2*uint64(connections) + reservedFiles }

// ConnectionsFor returns the number of client connections that an open file limit allows. It sets
// aside reservedFiles descriptors, but at most a quarter of the limit.
func ConnectionsFor(files uint64) int {
	return int(min(math.MaxInt32, max(1, (files-min(reservedFiles, files/4))/2)))
}

// OpenFiles returns the open file limit of this process. The Go runtime raises the soft limit to
// the hard limit at startup, and restores it for child processes.
func OpenFiles() (uint64, error) {
	limit, err := fsutil.OpenFileLimit()
	if err != nil {
		return 0, fmt.Errorf("read the open file limit: %w", err)
	}
	return limit, nil
}

// Connections returns the effective client connection limit: traffic.limits.connections, or less if
// the open file limit is too low. Further clients get a 503 response. Without this limit they would
// wait in the accept queue, because accepting a connection also needs a file descriptor.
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

// TCPConnections returns the effective connection limits of each TCP listener and of all of them. The former is
// traffic.limits.tcp_connections, or less if the open file limit is too low.
func TCPConnections(configured, listeners int, log *slog.Logger) (each, all int) {
	files, err := OpenFiles()
	if err != nil || listeners == 0 {
		return configured, 0
	}
	each, all = tcpShareOf(ConnectionsFor(files), listeners)
	if configured > each {
		log.Warn("open files", "limit", files, "tcp_connections", configured, "lowered_to", each,
			"advice", "raise LimitNOFILE, or lower traffic.limits.tcp_connections")
	}
	return min(cmp.Or(configured, each), each), all
}

// A flood on one TCP listener leaves these numbers of connections to HTTP and to each other TCP listener, unless that
// would be more than half of what there is.
const (
	minHTTPConnections = 1000
	minTCPConnections  = 100
)

// tcpShareOf returns how many of the possible connections each TCP listener can have, and all of them together.
func tcpShareOf(possible, listeners int) (each, all int) {
	all = possible - max(possible/8, min(minHTTPConnections, possible/2))
	return all - min(minTCPConnections*(listeners-1), all/2), all
}
