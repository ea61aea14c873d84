// Package mcmp implements the load balancer's side of the Mod-Cluster Management Protocol. It
// provides the listener with which workers register, and parses and replies to their messages.
//
//	worker                                    replica
//	  │ INFO /                                  │
//	  │ ───────────────────────────────────────►│ linearizable read of the state
//	  │◄─────────────────────────────────────── │ Node:, Vhost:, Context: lines
//	  │ CONFIG /      JVMRoute=w1&Host=…        │
//	  │ ENABLE-APP /  JVMRoute=w1&Alias=…       │ parse ► fsm.Command ► Propose
//	  │ ───────────────────────────────────────►│          (committed and applied here)
//	  │◄─────────────────────────────────────── │ 200, empty
//	  │ STATUS /      JVMRoute=w1&Load=94       │ health check, concurrently with the commit
//	  │ ───────────────────────────────────────►│
//	  │◄─────────────────────────────────────── │ State=OK | NOTOK
//
// The package maintains these invariants:
//
//   - A message with any invalid field has no effect at all.
//   - The error type SYNTAX is used only for messages that can never become valid, because it makes
//     the worker stop sending until an operator resets it.
//   - No message can make the INFO reply unparsable for other workers.
//   - The package never modifies the state itself. It calls Propose, and fsm.Apply decides the
//     outcome.
//
// docs/protocol.md describes each message and each error. Requests are parsed by package
// proxy/http1.
package mcmp
