// Package clusterstatus computes the status of a cluster and of its workers from what one replica knows.
// Its functions do no I/O and read no clock: the server collects an Input, and Build derives the status
// that the CLI, the console, the API and the metrics all show.
//
// detectors.go lists the functions that find problems.
package clusterstatus
