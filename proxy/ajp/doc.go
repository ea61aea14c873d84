// Package ajp implements the proxy's side of AJP13. It does no I/O: it appends packets to a buffer
// and incrementally parses the worker's packets.
//
//	proxy                                      worker
//	FORWARD_REQUEST ────────────────────────►
//	first body packet, if Content-Length > 0 ►
//	                  ◄──────────────────────── GET_BODY_CHUNK     any number of times
//	body packet ────────────────────────────►                      one per GET_BODY_CHUNK
//	                  ◄──────────────────────── SEND_HEADERS
//	                  ◄──────────────────────── SEND_BODY_CHUNK    an empty chunk is a flush
//	                  ◄──────────────────────── END_RESPONSE       with the reuse flag
//	CPING ──────────────────────────────────►                      between requests only
//	                  ◄──────────────────────── CPONG
//
// A body packet has no type byte, so a worker that does not expect one would parse
// client-controlled data as a new request. [Stream] therefore tracks which body packets the worker
// expects, and reports whether the connection can be reused. After anything unexpected it cannot.
//
// In steady state the package does not allocate.
package ajp
