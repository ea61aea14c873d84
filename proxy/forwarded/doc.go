// Package forwarded determines the original client of a request, including one behind other
// proxies, and passes that information to workers in X-Forwarded-For, -Host, -Proto, -Port and
// -Server and in Forwarded (RFC 7239). Incoming headers are honoured only from trusted proxies. The
// package does no I/O.
package forwarded
