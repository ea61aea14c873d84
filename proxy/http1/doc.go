// Package http1 parses and writes HTTP/1.1 messages in the caller's buffers. It does no I/O and
// stores only buffer offsets. Both the traffic listeners and the MCMP listener use it to parse
// requests.
//
//	client                                     worker
//	  │ GET /app/x HTTP/1.1⏎                     ▲ GET /app/x HTTP/1.1⏎
//	  │ Host: example.com⏎                       │ Host: example.com⏎
//	  │ ⏎                                        │ X-Forwarded-For: …⏎ ⏎
//	  └──► Request.Parse ─► Method, Target,  ────┘ AppendField, AppendUint
//	                        Host, Fields
//	  ┌──► Chunked.Decode ─► body, Trailers ─────► AppendChunkHead
//	  │ 5;x⏎ hello⏎ 0⏎ ⏎
//
//	client                                     worker
//	  ▲ HTTP/1.1 200 OK⏎                         │ HTTP/1.1 200 OK⏎
//	  │ Content-Length: 5⏎ ⏎ hello               │ Content-Length: 5⏎ ⏎ hello
//	  └──── AppendField, StatusText ◄──── Response.Parse, Response.Body
//
// To prevent request smuggling, ambiguous messages are rejected. An accepted message has one body
// length, one Host that matches the request target, field names that are tokens, and field values
// without control characters (RFC 9110, section 5; RFC 9112, sections 2 to 7). The caller
// regenerates the header section, so neither peer sees the other's Content-Length or
// Transfer-Encoding.
//
// Malformed requests are never repaired, because quorate and a worker could then interpret them
// differently. Non-conforming responses are accepted if their meaning is certain: Content-Length
// together with Transfer-Encoding, lines that all end in a bare LF, an empty line before the status
// line, and obsolete line folding. In the first three cases the connection to the worker is not
// reused.
//
// Parsing is incremental: it can stop after any byte and resume when more data has arrived, and the
// result does not depend on how the input was split. An invalid byte is rejected immediately,
// without waiting for the end of the header section. After an error the connection cannot be
// reused, because the start of the next message is unknown.
//
// Only the field slice and the trailer buffer are allocated, and Reset retains both. An HTTP/2
// request is translated by AppendHead and then parsed by Request.Parse, so the same rules apply to
// it.
package http1
