// Package cache stores the responses of workers for the rules with `cache`. docs/cache.md describes the behavior, and
// docs/decisions/0094-response-cache.md gives the reasons.
//
// A Visit takes one request through the cache:
//
//	Begin       request.go   finds out whether the request can use the cache, and builds its key
//	LookUp      lookup.go    responds, waits for another request's response (flights.go), or forwards
//	Receive     receive.go   judges the worker's headers (response.go)
//	Add, Store  fill.go      collect the body
//	End
//
// Nothing ever searches the entries. A purge, a deployment or a POST only leaves a mark, which an entry is compared with
// when a request finds it (entry.go). The package does no I/O, and the store decides what is evicted.
package cache
