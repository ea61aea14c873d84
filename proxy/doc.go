// Package proxy implements the reverse proxy's data path: it accepts a client's request, lets
// package route select a worker, forwards the request, and relays the response.
//
//	accept ──► admission ──► dispatch ──► attempt ──► transport ──► observers
//	               │            ▲            │
//	        local response      └── retry ───┘
//
// Read the files in this order: listen.go and client_conn.go (a connection), exchange.go (one
// request, whose client side is a downstream), admission.go (the checks before a worker is selected),
// dispatch.go (worker selection and retries), queue.go (the wait for a free slot), attempt.go and round_trip.go (one attempt on one worker,
// through a transport), relay.go and response.go (the response), tunnel.go (after a 101 response),
// parked_request.go (long waits) and record.go (the completed request).
//
// Requests are routed by an immutable table behind an atomic pointer (routing_table.go). Each replica
// checks the workers' health itself (package health): a refused connection marks a worker
// unreachable, but a failed request does not.
//
// # Buffer lifetimes
//
// In steady state a request allocates nothing. Exchanges and their buffers are pooled, and strings
// such as the method, the path and the request ID alias those buffers. This imposes four rules:
//
//   - A string derived from an exchange is valid only until the exchange is reset or parked. Clone
//     it to keep it. Parking updates only the strings that are stored in the exchange itself.
//   - The request headers stay at the start of request.buf for the whole request, because
//     retries and the access log need them. Only the space after them is reused for the body.
//   - exchange.upstreamBuf and exchange.out are overwritten by each attempt, by the response body
//     and by local responses. The fields of exchange.resp are offsets into upstreamBuf, so they are
//     valid only until the body is relayed. Unless the request body is being streamed, both buffers
//     are returned to their pool while the request waits for its response.
//   - An exchange belongs to one goroutine at a time. The exception is the bodyPump, which must be stopped
//     before a buffer or connection is released.
//
// # Waiting
//
// A request whose worker has been silent for one poll interval is parked (package parking). The read
// returns errParking, every caller returns without releasing anything, and exchange.park gives up the
// buffers. Data, a disconnect, a deadline or a shutdown then resumes the request on another goroutine,
// at its resumePoint. State that must survive a wait therefore belongs in exchange.attempt,
// exchange.trip or the transport, and its cleanup must not be deferred.
//
// A request that is queued or waits for a worker is parked immediately. Each direction of a tunnel, and each idle client connection,
// is parked on its own. The remaining waits keep their goroutine and poll, because they have short
// timeouts or are limited in number: for a new connection, during an upload, and inside a header section or a packet.
//
// # Retries
//
// A request is retried only while the client has received nothing of the final response, and only
// if the worker cannot have processed it or processing it twice is harmless. There are two levels.
// attempt.forward resends the request to the same worker if a keep-alive connection turns out to be
// closed. dispatch.endAttempt then decides whether the session's worker gets a second attempt, or another
// worker may be tried. Both rely on attemptError, which records how much of the request can have reached
// the worker.
//
// # Draining
//
// Draining a worker relies on the in-flight counters. dispatch.selectWorker increments the counter and
// then confirms that the table is unchanged. So once a new table is published, every request routed
// by an older table is already counted, and a count of zero is final for that table.
//
// Proxy.Drain shuts down the replica itself. It empties the accept queues before it closes the
// listeners, announces the end of each connection to its client, and aborts requests only when its
// context expires.
//
// docs/http.md describes which requests are refused and what a worker receives. docs/routing.md
// describes worker selection and retries.
package proxy
