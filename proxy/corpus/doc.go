// Package corpus is the HTTP conformance and request smuggling test suite. It contains only tests:
// about 380 conversations between a client, quorate and a worker, over real sockets. Each request
// must be either refused, with its connection closed, or forwarded in one canonical form. A marker
// request follows it, and must either get its own response or never reach the worker.
//
// A case in testdata is a block of lines: a comment, a name, and the messages. The client's lines
// start at the left margin, and the worker's are indented:
//
//	# Leading zeros are fine; sent as plain decimal.
//	length-leading-zeros
//	> POST /a HTTP/1.1\r\n               the client sends
//	> Host: localhost\r\n
//	> Content-Length: 0005\r\n
//	> \r\n
//	> hello
//	  > POST /a HTTP/1.1\r\n             the worker receives
//	  > Host: localhost\r\n
//	  > Content-Length: 5\r\n
//	  > +\r\n
//	  > \r\n
//	  > hello
//	  < HTTP/1.1 204 No Content\r\n      the worker sends
//	  < \r\n
//	< HTTP/1.1 204 No Content\r\n        the client receives
//	< \r\n
//
// Only an explicit \r\n ends a line on the wire. \xHH is a byte, \t, \0 and \\ are the usual escapes,
// and \*300{x} is x repeated 300 times. A trailing space is written \x20.
//
// What the worker receives is compared byte for byte, with these exceptions:
//
//   - "+" stands for X-Forwarded-For, -Host, -Proto, -Port, -Server and X-Request-Id with their
//     default values for this client. A header with another value is written before the "+".
//   - CLIENT stands for the client's address, and WORKER for the worker's host:port.
//   - Connection: keep-alive is not written. It is required on the first request of a connection,
//     and forbidden on the others.
//   - The chunks of a body are merged into one.
//
// What the client receives is compared in the same way, without Date, and with Content-Length,
// Transfer-Encoding and Connection after the other fields.
//
// A keyword can replace a whole message:
//
//	  < ok                 200 with the client's address as the body; the default if a
//	                       case ends with a request
//	< ok [closed]          that response, unchanged [with Connection: close, then EOF]
//	< 400 [closed]         a local response from quorate; 400|431 accepts either status
//	< (closed)             the connection closes
//	< (broken off)         the connection closes or is reset during a response, or the
//	                       client gets 502 if none of the response had been sent
//	  > (closed), (kept)   the worker's connection is closed, or carries the next request
//	  < (close), (reset)   the worker closes or resets its connection
//	> (close), (gone)      the client half-closes, or closes completely
//
// Options can follow the name of a case:
//
//   - trusted: the client is in traffic.trusted_proxies.
//   - later: the marker is sent at the end, not in the same packet as the last bytes.
//   - alone: no marker is sent.
//   - once: the request is not split into two packets.
//   - encoded_slash=keep|decode, dot_segments=decode, merge_slashes=true and upgrade=TOKEN,TOKEN
//     change the proxy's settings.
package corpus
