package proxy

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/parking"
)

// A transport is the worker side of an exchange, as downstream is the client side. It speaks one
// protocol for one roundTrip, and converts the response headers to HTTP/1.1 in exchange.resp. The
// methods are listed in the order of their use. Each one that waits for the worker returns early,
// without an error, if the request is parking.
type transport interface {
	// prepareRequest encodes the request headers into exchange.out, and can check the connection.
	// It sends nothing of the request.
	prepareRequest() *attemptError
	// sendRequest sends the request, and then calls readResponse.
	sendRequest() *attemptError
	// readResponse reads until the headers of the final response have arrived, and forwards any 1xx
	// responses.
	readResponse() *attemptError
	// framing returns how the response body is delimited, as http1.Response.Body does.
	framing() (http1.Body, int64)
	// expectBody prepares relayBody. Its arguments are those of downstream.WriteHeaders.
	expectBody(length int64, none bool)
	// relayBody relays the response body, or its remainder after parking, and ends or aborts the
	// client's response. It reports whether it has read the worker's response to its end.
	relayBody() (complete bool)
	// discardBody is like relayBody, for a response whose body quorate has replaced.
	discardBody() (complete bool)
	// skipBody consumes the body of a response of which the client gets nothing. It gives up after a pause of
	// firstBodyBytesWait or at the limits of a bodySkip, and never parks the request.
	skipBody() (complete bool)
	// finish reports whether the connection can carry another request, and the worker's keep-alive
	// timeout in seconds, or -1 if it announced none.
	finish(complete bool) (reusable bool, keepAlive int)

	// input returns what a parked request waits for, and whether it has to poll as well.
	input() (_ parking.Source, poll bool)
	// suspend gives up scratch memory before the request is parked, with no response data buffered.
	suspend()
	// close ends the use of the transport, at any point.
	close()
}

// A bodySkip holds the limits of one call of transport.skipBody.
type bodySkip struct {
	until time.Time
	bytes int // skipped so far
}

func beginSkip() bodySkip { return bodySkip{until: time.Now().Add(minPollInterval)} }

// mayContinue reports whether reading on is still cheaper than a new connection.
func (s *bodySkip) mayContinue() bool {
	return s.bytes <= maxDiscardBytes && time.Now().Before(s.until)
}

// A protocol describes what workers of one connector type speak.
type protocol struct {
	open        func(*roundTrip) transport // must not allocate in steady state
	canUpgrade  bool                       // it can switch to another protocol, such as WebSocket
	pingsIdle   bool                       // prepareRequest checks a connection that the worker may be closing
	marksEnd    bool                       // a body without a length still has an explicit end
	keepsHost   bool                       // the worker receives the client's Host, regardless of upstream.preserve_host
	idleTimeout time.Duration              // the longest idle time of a connection; 0 selects the pool's default
}

// protocols has the protocol of each connector type that the proxy supports.
var protocols = map[string]*protocol{"http": &http1Protocol, "https": &http1Protocol, "ajp": &ajpProtocol}

func isSupportedType(typ string) bool { return protocols[typ] != nil || typ == fsm.TypeTCP }

// protocolOf returns the protocol of a worker. Routing never selects one with an unsupported type,
// but the worker can register again while a request is on its way.
func protocolOf(c *fsm.NodeConfig) *protocol { return cmp.Or(protocols[c.Type], &http1Protocol) }
