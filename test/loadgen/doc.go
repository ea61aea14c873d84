// Package loadgen is the load generator of the end-to-end tests. Clients arrive at a steady rate,
// and each request leaves one [Record].
//
//	load := loadgen.Start(t, loadgen.Config{Targets: traffic, Rate: 100, Visit: loadgen.Get("/shop/")})
//	load.WaitRequests(50)
//	// restart something
//	t.Log(load.Stop())
//
// # Failures
//
// A request fails unless it gets a complete response with status 200 that passes the request's own
// checks. A failed request fails the test, and the next wait for the load ends it. A test declares
// each exception, with [Load.Tolerate], [Load.Retry] or [Load.ExpectFailures].
//
// The package does not use the connection pool of net/http, which repeats some requests after a
// connection has failed. Only Load.Retry and [Config.Failover] repeat a request, and each attempt
// has its own record.
//
// # Testing the tests
//
// With QUORATE_DROP_CONNECTION=1, each test loses one connection after a request has been written to
// it, at a time when the test expects no failures. With keep-alive, it is a reused connection. The
// client reads io.EOF, as if the server had closed it. Every test that logs "dropping a connection"
// must then fail.
package loadgen
