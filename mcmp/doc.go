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
//
// # The path of a message
//
// Each connection has one goroutine, which takes a message through these steps:
//
//  1. serveRequest (conn.go) reads the request (request.go) and finds its token's grant (tokens.go).
//  2. dispatch (handler.go) waits for the rate limit (ratelimit.go), and parses the body (message.go,
//     parse_config.go). INFO (info.go), DUMP and VERSION (dump.go), and PING (status.go) then get
//     their replies.
//  3. handleGrantedUpdate (authorization.go) rejects a change that the grant does not cover.
//  4. handleUpdate (handler.go) identifies the sender (sender.go, belief.go). It drops a message for
//     which the worker no longer waits (late_messages.go), and postpones a removal that precedes
//     CONFIG (early_removals.go).
//  5. handleVersionedApp (parallel_versions.go) and handleVersionedStatus (confirmations.go) keep the
//     stop of one of Tomcat's parallel versions from stopping the others. CONFIG skips this step.
//  6. handleConfig or handleApp (change.go), or handleStatus (status.go), commits the command. Without
//     a quorum, the first two apply it to a local record (local_records.go). STATUS also decides
//     whether the worker must register again (decide.go, registrations.go).
//  7. handleMessage (handler.go) turns an error into a reply (error.go) and records the refusal
//     (refused_workers.go). writeReply (conn.go) sends the reply.
//
// # Map of registration
//
// The table shows what each message does in each state, and the function that decides it. Several
// rows can apply to one message. ENABLE, STOP and REMOVE stand for the -APP messages.
//
//   - The client is the mod_cluster client, or a script with its User-Agent. Only its connections
//     are tracked. Its message is either the first on a connection, or arrives on a kept one.
//   - The holder is the instance at a route's registered address. A doubt makes every replica
//     compare the log with what the holder believes.
//   - A message is late if its sender has since used a newer connection, or has stopped waiting.
//   - A request makes a worker register again, by rejecting its STATUS with the error type MEM.
//     It is stored in the log, started at one replica, or deferred there.
//   - An inventory lasts from the CONFIG of a registration to its STATUS. A confirmation is a
//     registration that has been requested only to learn which of Tomcat's parallel versions run.
//   - A path may run if it is enabled, or if its stop is unconfirmed.
//   - A local record has the changes that a replica has accepted without a quorum.
//
// The rules for inventories and for paths that may run apply only to the client:
//
//	Message  State                            Effect                           Function
//
//	INFO     opens the client's connection    starts a registration            handleInfo
//	         otherwise                        changes nothing                  handleInfo
//
//	CONFIG   no other holder                  is stored; ends local requests   handleConfig
//	         route or address has a holder    MEM, unless it is gone or moved  replaceableNodes
//	         after INFO                       also starts an inventory         startInventory
//	         removals are postponed           applies them; duplicate: MEM     applyPostponed
//
//	CONFIG,  no quorum                        applies locally; script: MEM     applyWithoutQuorum
//	*-APP    late, connection closed          is ignored                       hasGivenUp
//	         late, connection kept            applies; starts a request        doubtUnidentified
//	         late, first on its connection    applies; defers a request        doubtUnidentified
//
//	*-APP    from a former holder             MEM                              checkSender
//	         from an unidentified client      applies; raises a doubt          doubtUnidentified
//	         otherwise                        applies                          handleApp
//
//	ENABLE   confirmation; stopped by script  changes nothing                  handleInventoryItem
//
//	STOP     inventory has enabled the path   changes nothing                  handleInventoryItem
//	         inventory; the path may run      unconfirmed; stores a request    handleInventoryItem
//	         first; the stop is unconfirmed   stays unconfirmed                handleFirstStop
//
//	REMOVE   before CONFIG, at holder's IP    waits for the next message       mustPostpone
//	         /* postponed; worker crashed     first stops all contexts         applyPostponed
//	         may run; no INFO, new or static  applies                          canConfirm
//	         may run; first                   applies; defers a request        handleRemoval
//	         may run; kept connection         only stores a request            handleRemoval
//
//	STATUS   unknown route                    MEM                              handleStatus
//	         from a former holder             MEM                              checkSender
//	         inventory                        completes its unconfirmed stops  finishInventory
//	         a stop remains unconfirmed       stores the request again         repeatRequest
//	         a request is stored              MEM, once in the cluster         storeLoad
//	         requested                        MEM until CONFIG, up to 4 times  decideStatus
//	         deferred; kept connection        MEM; starts the request          decideStatus
//	         doubt or local; the log differs  MEM; starts a request            decideStatus
//	         local; the log agrees            ends the local record            settle
//	         local, no quorum, one address    MEM, to reach another replica    advanceSearch
//	         otherwise                        stores the load factor           storeLoad
//
//	(none)   connection ends; postponed       applies the removals             finishPostponed
//	         the local record expires         ends it, or corrects the log     decideReview
package mcmp
