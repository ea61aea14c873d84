// Package loopdetect has the headers by which a cluster recognises its own requests: a check of a worker
// whose address is a replica's own, and a user's request that goes in a circle.
package loopdetect

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
)

const (
	// Check is in each check of a worker, with the Name of the cluster that asks. It is for the next
	// hop alone: Connection lists it.
	Check = "Quorate-Check"
	// Replica is in the answer of a replica of that cluster: which of its ports this is, a blank, and
	// the replica's name.
	Replica = "Quorate-Replica"
	// Passed is in each request to a worker: the Name of the cluster, "-", and 16 digits that stand for
	// the request and the worker. A request that passes the cluster again gets another line.
	Passed = "Quorate-Passed"
)

// Status is that of an answer to a request that has come back.
const Status = http.StatusLoopDetected

// Name is how a cluster calls itself in these headers, because its id is not for strangers. Without
// an id it has no name.
func Name(clusterID string) string {
	if clusterID == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(clusterID))
	return hex.EncodeToString(sum[:8])
}

// IsOwn says whether value, that of Check, names the cluster with this id.
func IsOwn(value, clusterID string) bool { return value != "" && value == Name(clusterID) }

// Text is the body of the answer to a check that has come back. port is traffic, mcmp or admin.
func Text(port, replica string) string {
	return "This is the " + port + " port of replica " + replica + ", not a worker.\n"
}
