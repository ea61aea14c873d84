package mcmp

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestOnlyRemovalsOfWhatInfoHasShownArePostponed(t *testing.T) {
	registered := []string{configA, enableShop}
	for name, c := range map[string]struct {
		stored, sent []string
		want         []fsm.Op
	}{
		"before CONFIG":  {registered, []string{removeShop}, nil},
		"after CONFIG":   {registered, []string{configA, removeShop}, []fsm.Op{fsm.OpConfig, fsm.OpRemove}},
		"unknown worker": {nil, []string{removeShop}, []fsm.Op{fsm.OpRemove}},
		"too many":       {registered, []string{removeShop, removeShop, removeShop}, []fsm.Op{fsm.OpRemove, fsm.OpRemove, fsm.OpRemove}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStubReplica(t, c.stored...)
			from := newSilentConn(r.Server)
			r.send(from, "INFO")
			for _, m := range c.sent {
				r.send(from, m)
			}
			r.wantProposed(c.want...)
		})
	}
}

// postponeRemoval returns a replica, and its connection on which the removal of /shop is postponed.
func postponeRemoval(t *testing.T) (*stubReplica, *conn) {
	r := newStubReplica(t, configA, enableShop)
	from := newSilentConn(r.Server)
	r.send(from, "INFO")
	r.send(from, removeShop)
	r.wantProposed()
	return r, from
}

func TestUnrelatedRefusalDoesNotCancelAPostponedRemoval(t *testing.T) {
	for name, refused := range map[string]Refused{
		"other message": {Worker: "w1", Source: hostA},
		"other source":  {Worker: "w1", Source: hostB, ofConfig: true},
		"other worker":  {Worker: "w2", Source: hostA, ofConfig: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, from := postponeRemoval(t)
			refused.At = time.Now()
			r.refusals.add(refused)
			r.finishPostponed(t.Context(), from)
			r.wantProposed(fsm.OpRemove)
		})
	}
}

func TestConfigFailsWithItsPostponedRemoval(t *testing.T) {
	r, from := postponeRemoval(t)
	r.commitErr = errCommit
	if _, ok := r.send(from, configA); ok {
		t.Error("CONFIG has succeeded")
	}
	r.wantProposed(fsm.OpRemove)
}

func TestConfigOfANewEngineAppliesThePostponedRemoval(t *testing.T) {
	r, from := postponeRemoval(t)
	if _, rep := deliver(r.Server, from, hostA, "CONFIG", "/", configAt("w2", hostB)); rep.err != nil {
		t.Error(rep.err)
	}
	r.wantProposed(fsm.OpRemove, fsm.OpConfig)
}

func TestPostponedRemovalsEndWithTheNextMessage(t *testing.T) {
	r, from := postponeRemoval(t)
	r.send(from, configA)
	r.finishPostponed(t.Context(), from)
	r.wantProposed(fsm.OpRemove, fsm.OpConfig)
	if got := from.engines["w1"].contexts; len(got) > 0 {
		t.Errorf("the worker still believes in %v", got)
	}

	r, from = postponeRemoval(t)
	from.r.from, from.silentSince = strings.NewReader(""), time.Now().Add(-minLateSilence)
	r.send(from, configA) // the worker has given up
	r.finishPostponed(t.Context(), from)
	r.wantProposed()
}

func TestLocalCopyIsShownOnlyToAnUnconfirmedRegistration(t *testing.T) {
	r := newStubReplica(t)
	r.setLocalRecord(configA)
	for d, want := range map[*dialog]*fsm.State{{info: r.local, infoStale: true}: r.local, {info: r.stored}: r.stored, {infoStale: true}: r.stored} {
		if r.stateShownTo(&conn{dialog: *d}) != want {
			t.Errorf("%+v gets the wrong state", *d)
		}
	}
}

func TestContextsOfARestartedWorkerDoNotLinger(t *testing.T) {
	for name, c := range map[string]struct {
		isRestarted bool
		hasQuorum   bool
		want        int
	}{
		"restart":                  {true, true, 0},
		"restart without a quorum": {true, false, 0},
		"reconnection":             {false, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStubReplica(t, configA, enableShop)
			r.cfg.Restarted = func(fsm.JVMRoute) bool { return c.isRestarted }
			if !c.hasQuorum {
				r.commitErr = ErrNoLeader
			}
			from := newSilentConn(r.Server)
			r.send(from, "INFO")
			deliver(r.Server, from, hostA, "REMOVE-APP", "/*", "JVMRoute=w1")
			if _, ok := r.send(from, configA); !ok {
				t.Fatal("CONFIG has failed")
			}
			n := r.cfg.Local().Node("w1")
			if len(n.Linger) != c.want || len(n.VHosts) > 0 {
				t.Errorf("the worker has %v, and %v lingers", n.VHosts, n.Linger)
			}
		})
	}
}

func TestRestartedWorkerKeepsTheContextsThatItDoesNotRemove(t *testing.T) {
	r, from := postponeRemoval(t)
	r.cfg.Restarted = func(fsm.JVMRoute) bool { return true }
	r.send(from, configA)
	r.wantProposed(fsm.OpRemove, fsm.OpConfig)
}
