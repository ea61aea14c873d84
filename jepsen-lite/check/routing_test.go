package check

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// addDowntime adds a period of downtime that ends now.
func (s *runBuilder) addDowntime(who string, seconds int) {
	s.addSince(seconds, history.Operation{Kind: history.Down, Who: who})
}

// addDiskLoss adds the restart of a replica with an empty disk.
func (s *runBuilder) addDiskLoss(replica string) {
	s.addDowntime(replica, 1)
	s.add(history.Operation{Kind: history.Identity, Who: replica, What: history.EmptyDisk})
}

func (s *runBuilder) advanceClock(seconds int) {
	s.clock = s.clock.Add(time.Duration(seconds) * time.Second)
}

func TestRequestsToStoppedApplicationsAreViolations(t *testing.T) {
	const get = "GET /shop/x?y=z"
	for _, x := range []checkerCase{
		{name: "all are enabled", build: func(s *runBuilder) { s.addRequest("user1", get, "lb2", "", "w1") }},
		{"stopped", "user1 GET /shop/x?y=z through lb1 at 12:00:11.000 reached w1, which must not receive requests for /shop since entry 11: STOP /shop", func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRequest("user1", get, "lb1", "", "w1")
		}, nil},
		{"stopped, and the replica lost its data later", "reached w1, which must not receive requests for /shop since entry 11: STOP /shop", func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRequest("user1", get, "lb1", "", "w1")
			s.addDiskLoss("lb1")
		}, nil},
		{name: "stopped, and the replica has just lost its data", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addDiskLoss("lb1")
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.addRequest("user1", get, "lb1", "", "w1")
		}},
		{name: "released after its user had left, and then sent there", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			o := s.addRequest("user1", get, "lb1", "", "w1")
			o.Worker, o.Outcome = "", history.GaveUp
			at := len(s.history) - 1
			s.addMessage("w1", "ENABLE /shop", "lb1")
			s.history[at].Began, s.history[at].Ended = s.clock.Add(time.Second), s.clock.Add(time.Second+step)
		}},
		{"removed, and another replica", "reached w1, which must not receive requests for /shop since entry 11: REMOVE /shop", func(s *runBuilder) {
			s.addMessage("w1", "REMOVE /shop", "lb1")
			s.addRequest("user1", get, "lb3", "", "w1")
		}, nil},
		{name: "removed, and provisional at this replica", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "REMOVE /shop", "lb1")
			s.add(history.Operation{Kind: history.Message, Who: "w1", What: "ENABLE /shop", Via: "lb3", Outcome: history.OK, Provisional: true})
			s.addRequest("user1", get, "lb3", "", "w1")
		}},
		{"removed, and provisional at another replica", "reached w1, which must not receive requests for /shop since entry 11: REMOVE /shop", func(s *runBuilder) {
			s.addMessage("w1", "REMOVE /shop", "lb1")
			s.add(history.Operation{Kind: history.Message, Who: "w1", What: "ENABLE /shop", Via: "lb2", Outcome: history.OK, Provisional: true})
			s.addRequest("user1", get, "lb3", "", "w1")
		}, nil},
		{"held by an operator", "reached w1, which must not receive requests for /shop since entry 11: HOLD", func(s *runBuilder) {
			c := parseCommand("w1", "STOP *")
			c.Op, c.Whole, c.Origin = 8, false, 2 // the values of fsm.OpHold and fsm.FromOperator
			s.addEntry(c)
			s.addMessage("w2", "STATUS 99", "lb1")
			s.addRequest("user1", get, "lb1", "", "w1")
		}, nil},
		{name: "within a heartbeat through another replica", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.addRequest("user1", get, "lb3", "", "w1")
		}},
		{"within a heartbeat through the same replica", "through lb1 at 12:00:10.100 reached w1", func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.addRequest("user1", get, "lb1", "", "w1")
		}, nil},
		{name: "through a replica that is cut off", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRequest("user1", get, "lb3", "", "w1")
			s.addSince(5, history.Operation{Kind: history.Cut, Who: "lb3", Via: history.Replicas})
		}},
		{name: "while the machine was busy", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRequest("user1", get, "lb3", "", "w1")
			s.addSince(5, history.Operation{Kind: history.Late, Who: "lb3"})
		}},
		{name: "registered again, and its load was heard without a leader", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "REMOVE *", "lb1")
			s.addMessage("w1", "CONFIG", "lb1")
			s.addMessage("w1", "ENABLE /shop", "lb1")
			s.addRequest("user1", get, "lb1", "", "w1")
		}},
		{name: "held, and the replica was killed while it released the worker", build: func(s *runBuilder) {
			s.addRequest("user1", get, "lb1", "", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			s.add(history.Operation{Kind: history.Order, Who: "operator", What: "release w1 /shop", Via: "lb3", Outcome: history.Unknown})
			s.addSince(1, history.Operation{Kind: history.Fault, What: "kill-all", Who: "lb3"})
			s.addDowntime("lb3", 1)
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.addRequest("user1", get, "lb3", "", "w1")
		}},
		{name: "removed by an operator during a long partition of the replica", build: func(s *runBuilder) { dropDuringCut(s, "lb1", 20) }},
		{"stopped by the entry that removes another worker during a long partition", "reached w1, which must not receive", func(s *runBuilder) {
			s.addMessage("w9", "CONFIG", "lb1")
			commitDuringCut(s, "lb1", 20, func() {
				s.addEntry(fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w9"}, parseCommand("w1", "STOP /shop"))
				s.add(history.Operation{Kind: history.Message, Who: "w1", What: "STOP /shop", Via: "lb1", Once: true})
			})
		}, nil},
		{"removed during a short partition", "reached w1, which must not receive", func(s *runBuilder) { dropDuringCut(s, "lb1", 3) }, nil},
		{"removed during a long partition of two other replicas", "reached w1, which must not receive", func(s *runBuilder) {
			dropDuringCut(s, "lb1", 20)
			cut := &s.history[slices.IndexFunc(s.history, func(o history.Operation) bool { return o.Kind == history.Cut })]
			cut.Who, cut.Via = "lb2", "lb3"
		}, nil},
		{name: "disabled, with a session of its own", build: func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			s.addRequest("user1", get, "lb1", "8F3A.w1", "w1")
		}},
		{"disabled, without a session", "reached w1 without a session, but /shop is disabled there since entry 11: DISABLE /shop", func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			s.addRequest("user1", get, "lb1", "", "w1")
		}, nil},
		{"disabled, with a session of another one", "reached w1 with a session of w2, but /shop is disabled there", func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			s.addRequest("user1", get, "lb1", "8F3A.w2", "w1")
		}, nil},
		{name: "disabled, with a session that lost its worker", build: func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			s.addMessage("w2", "STOP /shop", "lb1")
			s.addRequest("user1", get, "lb1", "8F3A.w2", "w1")
		}},
	} {
		x.run(t, checkStopped)
	}
	expectOnEmptyRun(t, checkStopped, Inconclusive)
}

// addFreeze adds a one-second period in which a replica was frozen and unresponsive.
func (s *runBuilder) addFreeze(replica string) {
	s.addSince(1, history.Operation{Kind: history.Fault, What: "freeze", Who: replica})
	s.addSince(1, history.Operation{Kind: history.Late, Who: replica})
	s.advanceClock(2)
}

func TestSessionsMustStaySticky(t *testing.T) {
	moved := func(s *runBuilder) { s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w1", "w2") }
	for _, x := range []checkerCase{
		{name: "stays", build: func(s *runBuilder) { s.advanceClock(9); s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w1", "w1") }},
		{"moves", "user1 GET /shop/ through lb2 at 12:00:10.000 was served by w2, but its session belongs to w1, which was available", moved, nil},
		{name: "its worker was down a moment ago", build: func(s *runBuilder) {
			s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.addDowntime("w1", 1)
			moved(s)
		}},
		{"its worker was down long ago", "was served by w2", func(s *runBuilder) { s.addDowntime("w1", 1); s.advanceClock(9); moved(s) }, nil},
		{name: "the replica cannot reach its worker", build: func(s *runBuilder) {
			s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			moved(s)
			s.addSince(5, history.Operation{Kind: history.Cut, Who: "lb2", Via: "w1"})
		}},
		{"another replica cannot reach its worker", "was served by w2", func(s *runBuilder) {
			moved(s)
			s.addSince(5, history.Operation{Kind: history.Cut, Who: "lb3", Via: "w1"})
		}, nil},
		{"another replica was frozen", "was served by w2", func(s *runBuilder) { s.addFreeze("lb3"); moved(s) }, nil},
		{name: "the replica was frozen", build: func(s *runBuilder) {
			s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.addFreeze("lb2")
			moved(s)
		}},
		{"the leader answered late", "was served by w2", func(s *runBuilder) {
			s.addSince(1, history.Operation{Kind: history.Late, Who: "lb3", What: history.OfLeader})
			s.advanceClock(2)
			moved(s)
		}, nil},
		{name: "the machine was busy", build: func(s *runBuilder) {
			s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.advanceClock(9)
			s.addSince(1, history.Operation{Kind: history.Late, Who: "lb3"})
			moved(s)
		}},
		{name: "its worker stopped the application", build: func(s *runBuilder) {
			s.addRequest("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.addMessage("w1", "STOP /shop", "lb1")
			moved(s)
		}},
	} {
		x.run(t, checkSessions)
	}
	expectOnEmptyRun(t, checkSessions, LeftOut)
}

func TestReplicasMustAgreeOnFailover(t *testing.T) {
	// w1 shuts down, and one of its sessions fails over.
	ended := func(s *runBuilder) {
		s.addMessage("w1", "REMOVE *", "lb1")
		s.advanceClock(1)
		s.addRequest("user1", "GET /shop/", "lb1", "8F3A.w1", "w2")
	}
	for _, x := range []checkerCase{
		{name: "the same", build: func(s *runBuilder) { ended(s); s.addRequest("user2", "GET /shop/", "lb2", "8F3A.w1", "w2") }},
		{"another one", "session 8F3A.w1 of w1 failed over to w2 through lb1, and to w3 through lb2", func(s *runBuilder) {
			ended(s)
			s.addRequest("user2", "GET /shop/", "lb2", "8F3A.w1", "w3")
		}, nil},
		{name: "another one, since the first choice has stopped", build: func(s *runBuilder) {
			ended(s)
			s.addRequest("user2", "GET /shop/", "lb2", "8F3A.w1", "w2")
			s.addMessage("w2", "STOP /shop", "lb1")
			s.addRequest("user2", "GET /shop/", "lb2", "8F3A.w1", "w3")
		}},
		{name: "another one, since the first choice was down", build: func(s *runBuilder) {
			ended(s)
			s.addRequest("user2", "GET /shop/", "lb2", "8F3A.w1", "w2")
			s.advanceClock(1)
			s.addDowntime("w2", 1)
			s.addRequest("user2", "GET /shop/", "lb2", "8F3A.w1", "w3")
		}},
	} {
		x.run(t, checkFailover)
	}
	expectOnEmptyRun(t, checkFailover, LeftOut)
}

func TestRequestMustArriveAtMostOnce(t *testing.T) {
	post := func(s *runBuilder) { s.addRequest("user1", "POST /shop/echo", "lb1", "", "w1") }
	get := func(s *runBuilder) { s.addRequest("user1", "GET /shop/", "lb1", "", "w1") }
	again := func(r *Run) { r.Operations = append(r.Operations, r.Operations[len(r.Operations)-2]) }
	againDuring := func(fault history.Operation) func(*Run) {
		return func(r *Run) {
			request := r.Operations[len(r.Operations)-1]
			again(r)
			fault.Began, fault.Ended = request.Began.Add(-time.Minute), request.Ended
			r.Operations = append(r.Operations, fault)
		}
	}
	for _, x := range []checkerCase{
		{name: "once", build: post},
		{"twice", "user1 POST /shop/echo through lb1 at 12:00:10.000 user1-9 reached workers 2 times: [w1 w1]", post, again},
		{"answered by nobody", "user1-9 succeeded without reaching a worker", post, func(r *Run) { r.Operations[len(r.Operations)-2].ID = "another" }},
		{"a GET twice", "user1-9 reached workers 2 times", get, again},
		{name: "a GET whose worker has crashed", build: get, corrupt: againDuring(history.Operation{Kind: history.Down, Who: "w1"})},
		{name: "a GET whose replica has crashed", build: get, corrupt: againDuring(history.Operation{Kind: history.Down, Who: "lb1"})},
		{name: "a GET whose worker is cut off", build: get, corrupt: againDuring(history.Operation{Kind: history.Cut, Who: "lb1", Via: "w1"})},
		{name: "a GET whose client is cut off", build: get, corrupt: againDuring(history.Operation{Kind: history.Cut, Who: "lb1", Via: history.Users})},
		{name: "a GET whose worker has crashed just after its client left", build: get, corrupt: func(r *Run) {
			crashed := r.Operations[len(r.Operations)-1].Ended.Add(step)
			again(r)
			r.Operations[len(r.Operations)-1].Began = crashed.Add(step)
			r.Operations = append(r.Operations, history.Operation{Kind: history.Down, Who: "w1", Began: crashed, Ended: crashed.Add(time.Second)})
		}},
		{"a GET whose worker is frozen", "2 times", get, againDuring(history.Operation{Kind: history.Down, Who: "w1", What: history.Frozen})},
		{"a GET beside another worker's crash", "2 times", get, againDuring(history.Operation{Kind: history.Down, Who: "w2"})},
		{"a GET whose worker fails", "2 times", get, againDuring(history.Operation{Kind: history.Sick, Who: "w1"})},
		{"a POST whose worker has crashed", "2 times", post, againDuring(history.Operation{Kind: history.Down, Who: "w1"})},
	} {
		x.run(t, checkAtMostOnce)
	}
	expectOnEmptyRun(t, checkAtMostOnce, Inconclusive)
}

func TestRunningWorkerMustBeReachable(t *testing.T) {
	says := func(s *runBuilder, saw string) {
		s.add(history.Operation{Kind: history.Reach, Who: "w1", Via: "lb2", Saw: saw})
	}
	for _, x := range []checkerCase{
		{name: "yes", build: func(s *runBuilder) { says(s, "yes") }},
		{"no", "lb2 reported at 12:00:10.000 that it cannot reach w1, which was running", func(s *runBuilder) { says(s, "no") }, nil},
		{name: "no, and it was down", build: func(s *runBuilder) { says(s, "yes"); s.advanceClock(1); s.addDowntime("w1", 1); says(s, "no") }},
	} {
		x.run(t, checkReachability)
	}
	expectOnEmptyRun(t, checkReachability, LeftOut)
}

func TestStopReplyMustCountInFlightRequests(t *testing.T) {
	// A request through one replica takes 5 s, and the application is stopped through another
	// replica.
	stop := func(saw string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1").Saw = saw
			s.addRequest("user1", "GET /shop/slow", "lb2", "", "w1")
			for i := range 2 {
				o := &s.history[len(s.history)-1-i]
				o.Began, o.Ended = o.Began.Add(-3*time.Second), o.Ended.Add(2*time.Second)
			}
		}
	}
	for _, x := range []checkerCase{
		{name: "counted", build: stop("1")},
		{"not counted", "w1 STOP /shop through lb1 at 12:00:10.000 reported 0 requests in flight, but there were 1, including user1 GET /shop/slow through lb2", stop("0"), nil},
		{name: "the replicas do not hear each other", build: func(s *runBuilder) {
			stop("0")(s)
			s.addSince(5, history.Operation{Kind: history.Cut, Who: "lb1", Via: "lb2"})
			s.advanceClock(5)
			stop("1")(s)
		}, corrupt: nil},
	} {
		x.run(t, checkDrained)
	}
	expectOnEmptyRun(t, checkDrained, LeftOut)
}

// dropDuringCut removes w1 at the end of a partition of a replica, which then sends w1 a request.
func dropDuringCut(s *runBuilder, replica string, seconds int) {
	commitDuringCut(s, replica, seconds, func() {
		s.addEntry(fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w1"})
		s.add(history.Operation{Kind: history.Order, Who: "operator", What: "remove w1", Via: replica})
	})
}

// commitDuringCut calls commit while a replica is partitioned. That replica later routes a request to w1.
func commitDuringCut(s *runBuilder, replica string, seconds int, commit func()) {
	s.clock = s.clock.Add(time.Minute)
	s.addRequest("user1", "GET /shop/", replica, "", "w2")
	commit()
	s.addSince(seconds, history.Operation{Kind: history.Cut, Who: replica, Via: history.Replicas})
	s.clock = s.clock.Add(30 * time.Second)
	s.addMessage("w2", "DISABLE /shop", replica)
	s.addRequest("user1", "GET /shop/", replica, "", "w1")
}
