package mcmp

import (
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestLocalRecordFollowsTheVerdictOnAConfig(t *testing.T) {
	for name, c := range map[string]struct {
		local             string
		isAccepted, stays bool
	}{
		"own accepted":   {configA, true, true},
		"own refused":    {configA, false, false},
		"other accepted": {configB, true, false},
		"other refused":  {configB, false, true},
	} {
		r := newStubReplica(t)
		if !c.isAccepted {
			r.stored = stateAfter(t, configB)
		}
		r.setLocalRecord(c.local)
		if _, ok := r.send(nil, configA); ok != c.isAccepted || (r.local != nil) != c.stays {
			t.Errorf("%s: accepted=%t, has a local record=%t", name, ok, r.local != nil)
		}
	}
}

func TestOnlyARunningProvisionalWorkerIsSparedTheRejectionOfTheLog(t *testing.T) {
	for _, who := range []string{"running worker", "registering worker", "script"} {
		r := newStubReplica(t)
		r.setLocalRecord(configA, enableShop, fullLoad)
		req := &request{}
		if who != "script" {
			req.worker, req.workerConn = true, newSilentConn(r.Server)
		}
		if who == "registering worker" {
			r.send(req.workerConn, "INFO")
		}
		c := commandOf(t, disableShop)
		rep, err := r.handleApp(t.Context(), r.senderOf(c, req), c)
		if isSpared := who == "running worker"; rep.stale != isSpared || isRejection(err) == isSpared {
			t.Errorf("%s: unconfirmed=%t, %v", who, rep.stale, err)
		}
	}
}

func TestUncommittedChangeOfAnAgentSucceedsOnlyWithoutALeader(t *testing.T) {
	for cause, want := range map[error]error{ErrNoLeader: nil, errors.Join(ErrNoLeader, memError("unknown")): nil, errCommit: errCommit} {
		r := newStubReplica(t, configA, enableShop, fullLoad)
		r.commitErr = cause
		c := commandOf(t, disableShop)
		_, err := r.handleApp(t.Context(), r.senderOf(c, &request{agent: true}), c)
		if got := r.cfg.Local().Node("w1").Context("localhost", "/shop").Status; err != want || got != fsm.Disabled {
			t.Errorf("%v: got %v, and /shop is %s", cause, err, got)
		}
	}
}

func TestDuplicateConfigRepeatsNoStart(t *testing.T) {
	for message, want := range map[string]bool{configA: true, configB: false} {
		if got := repeatsStart(stateAfter(t, configA), commandOf(t, message)); got != want {
			t.Errorf("%s: got %t", message, got)
		}
	}
}

func TestStaticWorkerIsNeitherReplacedNorAskedToRegister(t *testing.T) {
	r := newStubReplica(t)
	static := commandOf(t, configB)
	static.Origin, static.Config.Fixed = fsm.FromOperator, true
	r.stored, r.isGone = r.stored.PreviewAll([]fsm.Command{static}), true
	if got := r.replaceableNodes(r.stored, commandOf(t, configA)); got != nil {
		t.Errorf("%v can be replaced", got)
	}
	from := newSilentConn(r.Server)
	r.send(from, "INFO")
	if _, ok := r.send(from, removeShop); ok {
		t.Error("a removal before CONFIG has succeeded")
	}
	former := &sender{route: "w1", belief: believe(stateAfter(t, configA).Node("w1"))}
	r.recordCommit(t.Context(), former, commandOf(t, enableShop))
	r.wantProposed()
}

func TestOnlyAnUnidentifiedSenderRaisesADoubt(t *testing.T) {
	for first, want := range map[string]int{configA: 0, fullLoad: 1} {
		r := newStubReplica(t, configA, enableShop, fullLoad)
		from := newSilentConn(r.Server)
		r.send(from, first)
		if _, ok := r.send(from, disableShop); !ok || len(r.Doubts()) != want {
			t.Errorf("after %s: accepted=%t, doubts %v", first, ok, r.Doubts())
		}
	}
}

func TestFirstChangeAfterASilenceWaitsForTheCurrentHolder(t *testing.T) {
	for silence, want := range map[time.Duration]bool{0: false, minLateSilence: true} {
		synctest.Test(t, func(t *testing.T) {
			r, c := newStubReplica(t, configA), commandOf(t, enableShop)
			from := newSilentConn(r.Server)
			r.send(from, configA)
			r.catchUpOnRead(configB)
			time.Sleep(silence)
			_, err := r.handleApp(t.Context(), r.senderOf(c, &request{worker: true, workerConn: from}), c)
			if isRejection(err) != want {
				t.Errorf("after %s: %v", silence, err)
			}
		})
	}
}

func TestOnlyAQuorumDecidesThatASenderIsNotTheHolder(t *testing.T) {
	duplicate := duplicateRouteError(stateAfter(t, configB).Node("w1"))
	for name, c := range map[string]struct {
		confirmed, local string
		age              time.Duration
		sentConfig       bool
		want             error
	}{
		"outdated state": {configA, configB, 0, true, nil},
		"no quorum":      {configB, configB, time.Second, true, ErrNoLeader},
		"duplicate":      {configB, configB, 0, true, duplicate},
		"local holder":   {configB, configA, 0, true, mustRegisterError("w1")},
		"without CONFIG": {configB, configA, 0, false, duplicate},
	} {
		r, x := newStubReplica(t, configB), senderAfter(t, configA)
		r.setLocalRecord(c.local)
		r.confirmed, r.age, x.sentConfig = stateAfter(t, c.confirmed), c.age, c.sentConfig
		if err := r.commitAsHolder(t.Context(), x, commandOf(t, enableShop)); !reflect.DeepEqual(err, c.want) || (len(r.proposed) == 1) != (err == nil) {
			t.Errorf("%s: %v, proposed %v", name, err, r.proposed)
		}
	}
}

func TestChangeWithoutQuorumRaisesADoubtOnlyIfItApplies(t *testing.T) {
	for name, c := range map[string]struct {
		stored  []string
		message string
		ok      bool
		doubts  int
	}{
		"application":    {[]string{configA}, enableShop, true, 1},
		"CONFIG":         {nil, configA, true, 0},
		"unknown worker": {nil, enableShop, false, 0},
	} {
		r := newStubReplica(t, c.stored...)
		r.commitErr = ErrNoLeader
		if _, ok := r.send(newSilentConn(r.Server), c.message); ok != c.ok || len(r.Doubts()) != c.doubts {
			t.Errorf("%s: succeeded=%t, doubts %v", name, ok, r.Doubts())
		}
	}
}

func TestScriptLeavesNoDoubtOrBelief(t *testing.T) {
	r := newStubReplica(t)
	r.send(nil, configA)
	r.send(nil, enableShop)
	if b := r.registrations.lastBelief("w1", hostA); len(r.Doubts()) > 0 || b.node != nil {
		t.Errorf("got %v and %+v", r.Doubts(), b)
	}
	r.wantProposed(fsm.OpConfig, fsm.OpEnable)
}

func TestConfigWithoutQuorumIsJudgedByTheLocalCopy(t *testing.T) {
	r, c := newStubReplica(t), commandOf(t, configA)
	r.setLocalRecord(configB)
	r.commitErr = ErrNoLeader
	_, err := r.handleConfig(t.Context(), &sender{isWorker: true}, c)
	if err == nil || toProtocolError(err).Holder != "w1 is at http://"+hostB+":8080" {
		t.Errorf("with a running holder: %#v", err)
	}
	r.isGone = true
	if rep, err := r.handleConfig(t.Context(), &sender{isWorker: true}, c); err != nil || !rep.stale {
		t.Errorf("without one: unconfirmed=%t, %v", rep.stale, err)
	}
}

func TestHolderMustRegisterAgainAfterAChangeByAnotherInstance(t *testing.T) {
	r := newStubReplica(t, configB)
	r.recordCommit(t.Context(), senderAfter(t, configA), commandOf(t, enableShop))
	r.wantProposed(fsm.OpStatus)
}
