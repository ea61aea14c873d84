// Package sharedfault identifies the sessions that are followed through a shared fault.
package sharedfault

// Session returns the ID of the followed session on a worker. Clients send it only while the worker
// is running, and no operator or deployment affects it.
func Session(worker string) string { return "shared-fault." + worker }
