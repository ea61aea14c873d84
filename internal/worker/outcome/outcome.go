// Package outcome defines how a request, or one attempt of it on a worker, can end. Package proxy
// classifies each once, and everything that counts or judges requests reads that value.
package outcome

import (
	"net/http"
	"time"
)

// A Kind is one way to end. Its name appears in JSON, in metrics and in the history.
type Kind uint8

// The table below describes each kind.
const (
	Unknown Kind = iota // in flight, or recorded by a release without outcomes
	Served
	ClientError
	WorkerError
	NoResponse
	Incomplete
	Abandoned
	NotConnected
	Overloaded
	NoWorker
	NoFailover
	Vanished
	ProxyError
	ClientLeft
	Maintenance
	Refused
	Local
	Hung
	NumKinds
)

// SlowAfter is the wait for a response from which a request counts as slow.
const SlowAfter = time.Second

type traits uint8

const (
	answered traits = 1 << iota
	failsUser
	blamesVersion
	blamesWorker

	workerFault = failsUser | blamesVersion | blamesWorker
)

var table = [NumKinds]struct {
	name    string
	traits  traits
	meaning string
}{
	Unknown:      {"unknown", 0, "the outcome was not recorded"},
	Served:       {"served", answered, "the worker sent a whole response below 400, or started a stream"},
	ClientError:  {"client_error", answered, "the worker responded with 4xx or 501"},
	WorkerError:  {"worker_error", workerFault, "the worker responded with 5xx"},
	NoResponse:   {"no_response", workerFault, "the worker sent no valid response in time"},
	Incomplete:   {"incomplete", workerFault, "the worker did not complete its response"},
	Abandoned:    {"abandoned", workerFault, "the client gave up waiting for a response"},
	NotConnected: {"not_connected", failsUser, "the replica could not connect to a worker"},
	Overloaded:   {"overloaded", failsUser | blamesVersion, "a concurrency limit or a connection pool was full"},
	NoWorker:     {"no_worker", failsUser, "the application had no available worker"},
	NoFailover:   {"no_failover", failsUser, "the session's worker was unavailable, and failover is disabled"},
	Vanished:     {"vanished", failsUser, "no worker has the application any more for that host"},
	ProxyError:   {"proxy_error", failsUser, "the replica or an authentication service failed"},
	ClientLeft:   {"client_left", 0, "the client disconnected without a long wait, or stalled its download"},
	Maintenance:  {"maintenance", 0, "the application was in maintenance mode"},
	Refused:      {"refused", 0, "a rule, a limit or authentication refused the request, or nothing is at its path"},
	Local:        {"local", 0, "the replica sent a file, a redirect or a fixed response"},
	Hung:         {"hung", workerFault, "the client gave up waiting, and the request was not a long poll"},
}

// OfStatus returns the kind of a worker's complete response. Any client can obtain 501 from a healthy
// servlet, by sending an unknown method.
func OfStatus(status int) Kind {
	switch {
	case status >= 500 && status != http.StatusNotImplemented:
		return WorkerError
	case status >= 400:
		return ClientError
	}
	return Served
}

// IsAnswered reports whether the application has handled the request without failing.
func (k Kind) IsAnswered() bool { return table[k].traits&answered != 0 }

// FailsUser reports whether the client did not get what it should have. This is what "failed" means
// in the status, the console, the metrics, the history, the request search and spans.
func (k Kind) FailsUser() bool { return table[k].traits&failsUser != 0 }

// BlamesWorker reports whether the attempt counts against its worker in outlier detection. A failed
// connection does not, because it makes the whole worker unreachable.
func (k Kind) BlamesWorker() bool { return table[k].traits&blamesWorker != 0 }

// BlamesVersion reports whether the attempt counts against its version in a deployment.
func (k Kind) BlamesVersion() bool { return table[k].traits&blamesVersion != 0 }

// Meaning describes the kind in a clause.
func (k Kind) Meaning() string { return table[k].meaning }

func (k Kind) String() string { return table[k].name }

func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads a name that a later release has added as Unknown.
func (k *Kind) UnmarshalText(text []byte) error {
	*k = Named(string(text))
	return nil
}

// Named returns the kind with the given name, or Unknown.
func Named(name string) Kind {
	for k := range NumKinds {
		if k.String() == name {
			return k
		}
	}
	return Unknown
}
