package check

import (
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// down is a time in which somebody did not run, and which ends now.
func (s *story) down(who string, seconds int) {
	s.since(seconds, history.Operation{Kind: history.Down, Who: who})
}

// lose is a replica that comes back with an empty disk.
func (s *story) lose(replica string) {
	s.down(replica, 1)
	s.add(history.Operation{Kind: history.Identity, Who: replica, What: history.EmptyDisk})
}

func (s *story) wait(seconds int) { s.clock = s.clock.Add(time.Duration(seconds) * time.Second) }

func TestStopped(t *testing.T) {
	const get = "GET /shop/x?y=z"
	for _, x := range []tale{
		{name: "all are enabled", happened: func(s *story) { s.ask("user1", get, "lb2", "", "w1") }},
		{"stopped", "user1 GET /shop/x?y=z through lb1 at 12:00:11.000 reached w1, which must not receive requests for /shop since entry 11: STOP /shop", func(s *story) {
			s.say("w1", "STOP /shop", "lb1")
			s.ask("user1", get, "lb1", "", "w1")
		}, nil},
		{"stopped, and the replica lost its data later", "reached w1, which must not receive requests for /shop since entry 11: STOP /shop", func(s *story) {
			s.say("w1", "STOP /shop", "lb1")
			s.ask("user1", get, "lb1", "", "w1")
			s.lose("lb1")
		}, nil},
		{name: "stopped, and the replica has just lost its data", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "STOP /shop", "lb1")
			s.lose("lb1")
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.ask("user1", get, "lb1", "", "w1")
		}},
		{name: "released after its user had left, and then sent there", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "STOP /shop", "lb1")
			o := s.ask("user1", get, "lb1", "", "w1")
			o.Worker, o.Outcome = "", history.GaveUp
			at := len(s.history) - 1
			s.say("w1", "ENABLE /shop", "lb1")
			s.history[at].Began, s.history[at].Ended = s.clock.Add(time.Second), s.clock.Add(time.Second+step)
		}},
		{"removed, and another replica", "reached w1, which must not receive requests for /shop since entry 11: REMOVE /shop", func(s *story) {
			s.say("w1", "REMOVE /shop", "lb1")
			s.ask("user1", get, "lb3", "", "w1")
		}, nil},
		{"held by an operator", "reached w1, which must not receive requests for /shop since entry 11: HOLD", func(s *story) {
			c := command("w1", "STOP *")
			c.Op, c.Whole, c.Origin = 8, false, 2 // OpHold, FromOperator
			s.entry(c)
			s.say("w2", "STATUS 99", "lb1")
			s.ask("user1", get, "lb1", "", "w1")
		}, nil},
		{name: "within a heartbeat through another replica", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "STOP /shop", "lb1")
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.ask("user1", get, "lb3", "", "w1")
		}},
		{"within a heartbeat through the same replica", "through lb1 at 12:00:10.100 reached w1", func(s *story) {
			s.say("w1", "STOP /shop", "lb1")
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.ask("user1", get, "lb1", "", "w1")
		}, nil},
		{name: "through a replica that is cut off", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "STOP /shop", "lb1")
			s.ask("user1", get, "lb3", "", "w1")
			s.since(5, history.Operation{Kind: history.Cut, Who: "lb3", Via: history.Replicas})
		}},
		{name: "while the machine was busy", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "STOP /shop", "lb1")
			s.ask("user1", get, "lb3", "", "w1")
			s.since(5, history.Operation{Kind: history.Late, Who: "lb3"})
		}},
		{name: "registered again, and its load was heard without a leader", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "REMOVE *", "lb1")
			s.say("w1", "CONFIG", "lb1")
			s.say("w1", "ENABLE /shop", "lb1")
			s.ask("user1", get, "lb1", "", "w1")
		}},
		{name: "held, and the replica was killed while it released the worker", happened: func(s *story) {
			s.ask("user1", get, "lb1", "", "w2")
			s.say("w1", "STOP /shop", "lb1")
			s.add(history.Operation{Kind: history.Order, Who: "operator", What: "release w1 /shop", Via: "lb3", Outcome: history.Unknown})
			s.since(1, history.Operation{Kind: history.Fault, What: "kill-all", Who: "lb3"})
			s.down("lb3", 1)
			s.clock = s.clock.Add(-900 * time.Millisecond)
			s.ask("user1", get, "lb3", "", "w1")
		}},
		{name: "disabled, with a session of its own", happened: func(s *story) {
			s.say("w1", "DISABLE /shop", "lb1")
			s.ask("user1", get, "lb1", "8F3A.w1", "w1")
		}},
		{"disabled, without a session", "reached w1 without a session, but /shop is disabled there since entry 11: DISABLE /shop", func(s *story) {
			s.say("w1", "DISABLE /shop", "lb1")
			s.ask("user1", get, "lb1", "", "w1")
		}, nil},
		{"disabled, with a session of another one", "reached w1 with a session of w2, but /shop is disabled there", func(s *story) {
			s.say("w1", "DISABLE /shop", "lb1")
			s.ask("user1", get, "lb1", "8F3A.w2", "w1")
		}, nil},
		{name: "disabled, with a session that lost its worker", happened: func(s *story) {
			s.say("w1", "DISABLE /shop", "lb1")
			s.say("w2", "STOP /shop", "lb1")
			s.ask("user1", get, "lb1", "8F3A.w2", "w1")
		}},
	} {
		x.try(t, stopped)
	}
	quietly(t, stopped, Inconclusive)
}

// frozen is a replica that was frozen for a second, and did not answer.
func (s *story) frozen(replica string) {
	s.since(1, history.Operation{Kind: history.Fault, What: "freeze", Who: replica})
	s.since(1, history.Operation{Kind: history.Late, Who: replica})
	s.wait(2)
}

func TestSessions(t *testing.T) {
	moved := func(s *story) { s.ask("user1", "GET /shop/", "lb2", "8F3A.w1", "w2") }
	for _, x := range []tale{
		{name: "stays", happened: func(s *story) { s.wait(9); s.ask("user1", "GET /shop/", "lb2", "8F3A.w1", "w1") }},
		{"moves", "user1 GET /shop/ through lb2 at 12:00:10.000 was served by w2, but its session belongs to w1, which was available", moved, nil},
		{name: "its worker was down a moment ago", happened: func(s *story) {
			s.ask("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.down("w1", 1)
			moved(s)
		}},
		{"its worker was down long ago", "was served by w2", func(s *story) { s.down("w1", 1); s.wait(9); moved(s) }, nil},
		{name: "the replica cannot reach its worker", happened: func(s *story) {
			s.ask("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			moved(s)
			s.since(5, history.Operation{Kind: history.Cut, Who: "lb2", Via: "w1"})
		}},
		{"another replica cannot reach its worker", "was served by w2", func(s *story) {
			moved(s)
			s.since(5, history.Operation{Kind: history.Cut, Who: "lb3", Via: "w1"})
		}, nil},
		{"another replica was frozen", "was served by w2", func(s *story) { s.frozen("lb3"); moved(s) }, nil},
		{name: "the replica was frozen", happened: func(s *story) {
			s.ask("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.frozen("lb2")
			moved(s)
		}},
		{"the leader answered late", "was served by w2", func(s *story) {
			s.since(1, history.Operation{Kind: history.Late, Who: "lb3", What: history.OfLeader})
			s.wait(2)
			moved(s)
		}, nil},
		{name: "the machine was busy", happened: func(s *story) {
			s.ask("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.wait(9)
			s.since(1, history.Operation{Kind: history.Late, Who: "lb3"})
			moved(s)
		}},
		{name: "its worker stopped the application", happened: func(s *story) {
			s.ask("user1", "GET /shop/", "lb2", "8F3A.w2", "w2")
			s.say("w1", "STOP /shop", "lb1")
			moved(s)
		}},
	} {
		x.try(t, sessions)
	}
	quietly(t, sessions, LeftOut)
}

func TestFailover(t *testing.T) {
	// w1 ends, and a session of it moves.
	ended := func(s *story) {
		s.say("w1", "REMOVE *", "lb1")
		s.wait(1)
		s.ask("user1", "GET /shop/", "lb1", "8F3A.w1", "w2")
	}
	for _, x := range []tale{
		{name: "the same", happened: func(s *story) { ended(s); s.ask("user2", "GET /shop/", "lb2", "8F3A.w1", "w2") }},
		{"another one", "session 8F3A.w1 of w1 failed over to w2 through lb1, and to w3 through lb2", func(s *story) {
			ended(s)
			s.ask("user2", "GET /shop/", "lb2", "8F3A.w1", "w3")
		}, nil},
		{name: "another one, since the first choice has stopped", happened: func(s *story) {
			ended(s)
			s.ask("user2", "GET /shop/", "lb2", "8F3A.w1", "w2")
			s.say("w2", "STOP /shop", "lb1")
			s.ask("user2", "GET /shop/", "lb2", "8F3A.w1", "w3")
		}},
		{name: "another one, since the first choice was down", happened: func(s *story) {
			ended(s)
			s.ask("user2", "GET /shop/", "lb2", "8F3A.w1", "w2")
			s.wait(1)
			s.down("w2", 1)
			s.ask("user2", "GET /shop/", "lb2", "8F3A.w1", "w3")
		}},
	} {
		x.try(t, failover)
	}
	quietly(t, failover, LeftOut)
}

func TestPosts(t *testing.T) {
	post := func(s *story) { s.ask("user1", "POST /shop/echo", "lb1", "", "w1") }
	get := func(s *story) { s.ask("user1", "GET /shop/", "lb1", "", "w1") }
	again := func(r *Run) { r.Operations = append(r.Operations, r.Operations[len(r.Operations)-2]) }
	for _, x := range []tale{
		{name: "once", happened: post},
		{"twice", "user1 POST /shop/echo through lb1 at 12:00:10.000 user1-9 reached workers 2 times: [w1 w1]", post, again},
		{"answered by nobody", "user1-9 succeeded without reaching a worker", post, func(r *Run) { r.Operations[len(r.Operations)-2].ID = "another" }},
		{name: "a GET may come twice", happened: func(s *story) { post(s); get(s) }, spoiled: again},
	} {
		x.try(t, posts)
	}
	quietly(t, posts, Inconclusive)
}

func TestReach(t *testing.T) {
	says := func(s *story, saw string) {
		s.add(history.Operation{Kind: history.Reach, Who: "w1", Via: "lb2", Saw: saw})
	}
	for _, x := range []tale{
		{name: "yes", happened: func(s *story) { says(s, "yes") }},
		{"no", "lb2 reported at 12:00:10.000 that it cannot reach w1, which was running", func(s *story) { says(s, "no") }, nil},
		{name: "no, and it was down", happened: func(s *story) { says(s, "yes"); s.wait(1); s.down("w1", 1); says(s, "no") }},
	} {
		x.try(t, reach)
	}
	quietly(t, reach, LeftOut)
}

func TestDrained(t *testing.T) {
	// A request through one replica takes 5 s, and the application is stopped through another one.
	stop := func(saw string) func(*story) {
		return func(s *story) {
			s.say("w1", "STOP /shop", "lb1").Saw = saw
			s.ask("user1", "GET /shop/slow", "lb2", "", "w1")
			for i := range 2 {
				o := &s.history[len(s.history)-1-i]
				o.Began, o.Ended = o.Began.Add(-3*time.Second), o.Ended.Add(2*time.Second)
			}
		}
	}
	for _, x := range []tale{
		{name: "counted", happened: stop("1")},
		{"not counted", "w1 STOP /shop through lb1 at 12:00:10.000 reported 0 requests in flight, but there were 1, including user1 GET /shop/slow through lb2", stop("0"), nil},
		{name: "the replicas do not hear each other", happened: func(s *story) {
			stop("0")(s)
			s.since(5, history.Operation{Kind: history.Cut, Who: "lb1", Via: "lb2"})
			s.wait(5)
			stop("1")(s)
		}, spoiled: nil},
	} {
		x.try(t, drained)
	}
	quietly(t, drained, LeftOut)
}
