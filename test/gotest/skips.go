package main

// allowedSkips lists the parts of skip messages that are acceptable on Linux. A test that skips
// because the host is busy does not belong here: make it wait or retry.
var allowedSkips = []string{
	// Allocations are counted in the run without the race detector.
	"the race detector makes sync.Pool drop items",

	// The full form of a suite runs the tests that its short form leaves out.
	"too slow for -short",

	// `make test` needs only Go, and Debian has no package of Autobahn.
	"curl is not installed",
	"git is not installed",
	"keytool is not installed",
	"lsof is not installed",
	"node is not installed",
	"wstest is not installed",

	// Containers and sandboxes withhold these features, especially from users other than root.
	"cannot create namespaces",
	"cannot mount a tmpfs",
	"only root can act as another user",
	"seccomp notifications are not available",
	"socket filters are not permitted",
	"this kernel does not drop a SYN when the queue is full",
	"this machine has no address but loopback",
	"this machine has no IPv6",
	"this machine has no pseudo-terminals",

	// This test only records the screenshots for the manual.
	"PICTURES is not set",
}
