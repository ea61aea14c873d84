// Package loopdetect defines the headers by which a cluster recognizes its own requests: a health
// check of a worker whose address is actually a replica's, and a client request in a proxy loop.
package loopdetect

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
)

const (
	// Check is sent with every health check and contains the Name of the cluster. It is hop-by-hop,
	// and is therefore listed in the Connection header.
	Check = "Quorate-Check"
	// Replica is set in the response when a replica receives its own cluster's health check. It
	// contains the kind of port, a space, and the replica's name.
	Replica = "Quorate-Replica"
	// Passed is added to every request to a worker. It contains the Name of the cluster, "-", and a
	// 16-digit hash of the request and the worker. Each pass through the cluster adds another line.
	Passed = "Quorate-Passed"
	// Auth is sent with every request to an authentication service. A request that has it never causes another.
	Auth = "Quorate-Auth"
)

// Status is the status code of the response to a request that has looped.
const Status = http.StatusLoopDetected

// Name returns the cluster's name in these headers. It is a hash, so that the cluster ID is not
// disclosed. Name returns "" if clusterID is empty.
func Name(clusterID string) string {
	if clusterID == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(clusterID))
	return hex.EncodeToString(sum[:8])
}

// IsOwn reports whether a Quorate-Check header value identifies the cluster with the given ID.
func IsOwn(value, clusterID string) bool { return value != "" && value == Name(clusterID) }

// Text returns the response body for a health check that has looped. port is "traffic", "mcmp" or
// "admin".
func Text(port, replica string) string {
	return "This is the " + port + " port of replica " + replica + ", not a worker.\n"
}
