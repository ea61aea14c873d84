// Package http2 implements HTTP/2 (RFC 9113), with HPACK (RFC 7541), extensible
// priorities (RFC 9218) and WebSockets (RFC 8441). It does not read from the network itself: the
// owner reads the connection and calls Conn.Receive, is handed each request through Config.Begin,
// and responds on the Stream.
//
//	Receive    frame.go     splits the input into frames
//	│          receive.go   handles each frame type
//	│          flood.go     limits the unproductive work that a client can cause
//	│          hpack*.go    decodes header blocks
//	│          request.go   translates a request to HTTP/1.1, so that the same rules apply to both
//	└─► Begin  stream.go    Read returns the request body; Send writes the response under flow control
//	           priority.go  chooses which waiting stream sends next
//	           output.go    combines the frames of several streams into one write
//	Leave      conn.go      shuts the connection down: Leave, Stop, End
//
// The client side (client.go, client_headers.go) shares the framing and the flow control.
//
// One goroutine calls Receive, and each request has one or two goroutines of its own. They
// synchronize with Conn.mu, which is never held while waiting or writing.
//
// In steady state a request does not allocate.
package http2
