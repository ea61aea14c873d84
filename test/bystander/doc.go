// Package bystander tests that one client's unusual request, or an application's unusual response to
// it, does not affect other users. Each such disturbance gets a round:
//
//  1. Users with sessions on two workers send requests, which the application holds.
//  2. The disturbance begins on both workers, or on either one if it is a request of proxy/corpus.
//  3. More users send requests, which must complete while the disturbance lasts.
//  4. The disturbance ends, and those users send requests again.
//  5. The application releases the requests of step 1.
//
// Every cookie and body carries its user's tag. It is a violation if a user's request fails, changes
// worker or stalls, or if anyone receives another's tag. The disturbing request itself may fail.
//
// QUORATE_BINARY selects the binary, and QUORATE_DISTURBANCES selects disturbances with a regular
// expression.
//
// # The application
//
// The workers w1 and w2 serve every path. They return the cookie "user" in Set-Cookie, and then run
// the script in the header X-Script, or else "read;echo". The script continues after a failed read or
// write. In a gRPC call, each write is a message.
//
//	wait PORT NAME            send NAME and a newline to this loopback port, and wait for one byte
//	read                      read the request body
//	status CODE               set the HTTP status
//	header NAME TEXT COUNT    add a header with COUNT times TEXT; NAME and TEXT are URL-encoded
//	trailer NAME TEXT COUNT   the same for a trailer
//	echo                      write the worker's name, the cookie and the body, separated by spaces
//	write COUNT               write COUNT dots
//	flush                     send the headers and what has been written
//	abort                     fail, as with an uncaught exception
//
// Package mockworker implements it in Go, and cmd/quorate/e2e/bystanders/testdata/bystander in Java.
package bystander
