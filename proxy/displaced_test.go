package proxy

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestClaimOfAHostNameFailsTheApplicationsThatItDisplaces(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, respondWithName("w1")))
	deploy := func(alias string, paths ...fsm.Path) {
		r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{alias}, Contexts: paths})
	}
	want := func(host, path, result string) {
		t.Helper()
		if got := r.outcomeOf(host, path); got != result {
			t.Errorf("%s%s: got %q, want %q", host, path, got, result)
		}
	}
	isReported := func() bool {
		for _, a := range r.ApplicationErrors() {
			if a.Context == "/billing" {
				return a.Errors > 0
			}
		}
		return false
	}
	deploy("localhost", "/billing", "/hr", "/unused")
	deploy("earlier.example", "/wiki")
	want("portal.example", "/billing/", "200 /billing served")
	want("portal.example", "/hr/", "200 /hr served")

	deploy("portal.example", "/wiki")
	deploy("later.example", "/billing")
	want("portal.example", "/billing/", "404 /billing vanished")
	want("portal.example", "/hr/", "404 /hr vanished")
	want("portal.example", "/unused/", "404  refused")
	want("earlier.example", "/billing/", "404  refused")
	if !isReported() {
		t.Error("the status does not count the request")
	}

	deploy("portal.example", "/billing")
	if isReported() {
		t.Error("the status counts the request after the repair")
	}
	r.displaced.sweep(time.Now().Add(demandPeriod), r.Table().State())
	want("portal.example", "/hr/", "404  refused")
}
