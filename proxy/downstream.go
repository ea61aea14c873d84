package proxy

import (
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/wire"
)

// A downstream is the client side of an exchange: an HTTP/1 connection or an HTTP/2 stream.
type downstream interface {
	// protocol returns the name of the protocol, such as "HTTP/1.1".
	protocol() string
	// multiplexed reports whether the request is a stream of its connection. Its body is then framed
	// by the protocol, and neither that body nor the end of the stream affects other requests.
	multiplexed() bool
	// bufferedBody returns the length of a body without Content-Length, if the downstream has all of it.
	bufferedBody() (size int, complete bool)
	// readBody reads request body bytes, including any HTTP/1 chunk framing. Only one goroutine at
	// a time may call it.
	readBody(to []byte) (int, error)
	// interrupt makes the current and all later readBody calls fail, until resume. It can be called
	// from another goroutine. No read is pending after resume.
	interrupt()
	resume()
	// disconnected reports, without blocking, whether the client has disconnected.
	disconnected() bool
	// source returns the connection or stream that a parked request watches for a disconnect.
	source() parking.Source
	// afterResume is called when a request that was parked has completed or is parking again.
	afterResume()
	// writeContinue sends 100 Continue.
	writeContinue() error
	// writeInformational sends the 1xx response r, which was parsed from b.
	writeInformational(r *http1.Response, b []byte) error
	// WriteHeaders starts the response r, which was parsed from b. The length argument is the body
	// length, or -1 if unknown. If the none argument is true, no body follows, whatever the headers
	// declare. The headers may be buffered until the next write.
	WriteHeaders(r *http1.Response, b []byte, length int64, none bool) error
	// withdraw discards the response if none of it has been sent yet, and reports whether it did.
	withdraw() bool
	// WriteBody sends part of the body. If the more argument is true, it flushes, because the next part
	// may be delayed. Otherwise the caller must call WriteBody or end immediately afterwards.
	WriteBody(b []byte, more bool) error
	// end flushes the response and sends the trailers of c, which can be nil.
	end(c *http1.Chunked) error
	// switchProtocols prepares the client's response for the worker's 101 response r, which may
	// stay buffered in exchange.out. It returns the client's end of the tunnel and its socket.
	switchProtocols(r *http1.Response, b []byte) (tunnel.End, wire.Socket)
	// abort signals to the client that the response is incomplete.
	abort()
	// spliceConn returns the connection to use for splice(2), or nil if it uses TLS or HTTP/2.
	spliceConn() *wire.Conn
}
