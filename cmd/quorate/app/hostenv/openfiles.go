package hostenv

import (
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

// TCPConnections returns the effective connection limit of each of several TCP listeners: traffic.limits.tcp_connections,
// or less if the open file limit is too low. Together they leave HTTP an eighth of the connections that it
// allows, and at least minHTTPConnections or half of them.
func TCPConnections(configured, listeners int, log *slog.Logger) int {
	files, err := OpenFiles()
	if err != nil || listeners == 0 {
		return configured
	}
	possible := max(1, tcpShareOf(ConnectionsFor(files))/listeners)
	switch {
	case configured == 0:
		return possible
	case configured <= possible:
		return configured
	}
	log.Warn("open files", "limit", files, "tcp_connections", configured, "lowered_to", possible,
		"advice", "raise LimitNOFILE, or lower traffic.limits.tcp_connections")
	return possible
}

const minHTTPConnections = 1000

func tcpShareOf(connections int) int {
	return connections - max(connections/8, min(minHTTPConnections, connections/2))
}
