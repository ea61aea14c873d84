package raftnode

import "github.com/quorate/quorate/fsm"

// Unhealthy describes an application that a replica has found unhealthy on one worker.
type Unhealthy struct {
	Route      fsm.JVMRoute `json:"route"`
	VHost      int          `json:"vhost"` // ID of the worker's virtual host
	Context    fsm.Path     `json:"context"`
	Alias      string       `json:"alias,omitempty"` // first alias of the virtual host
	State      string       `json:"state"`           // outlier, ejected or failing
	Reason     string       `json:"reason"`
	Age        int64        `json:"age_ms"`                // how long it has been in that state
	AllFailing bool         `json:"all_failing,omitempty"` // it fails its health check on all of its workers
	Barred     bool         `json:"barred,omitempty"`      // a TCP worker that gets no connections, even if no worker passes
	Standby    bool         `json:"standby,omitempty"`     // a barred worker that only waits for its promotion
}
