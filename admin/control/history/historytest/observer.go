package historytest

import (
	"log/slog"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
)

// At returns a time of day, such as 21:04:12, on the day of the entries that a Writer adds.
func At(clock string) time.Time {
	t, err := time.Parse(time.DateTime, "2026-11-24 "+clock)
	if err != nil {
		panic(err)
	}
	return t
}

// An Observer writes the observations of one replica, with the heartbeats between them.
type Observer struct {
	t     testing.TB
	store *observation.Store
	now   time.Time
}

// Observe starts a replica's observations in a data directory.
func Observe(t testing.TB, dir, replica, clock string) *Observer {
	t.Helper()
	o := &Observer{t, observation.NewStore(dir, replica, observation.Retention{}, slog.New(slog.DiscardHandler)), At(clock)}
	t.Cleanup(o.store.Close)
	return o.See(clock, 0, api.Event{Op: observation.Start, Detail: "version 1"})
}

// See keeps observing until a time, and then records events at a log index.
func (o *Observer) See(clock string, index uint64, events ...api.Event) *Observer {
	o.t.Helper()
	for at := At(clock); o.now.Before(at); o.now = o.now.Add(time.Second) {
		o.store.Add(o.now, nil)
	}
	var stamped []api.Event
	for _, e := range events {
		e.Time, e.Index = o.now, index
		stamped = append(stamped, e)
	}
	o.store.Add(o.now, stamped)
	o.flush()
	return o
}

// Count keeps observing until the end of the minute that starts at a time, and records its requests.
func (o *Observer) Count(clock string, traffic ...observation.Traffic) *Observer {
	o.t.Helper()
	o.See(At(clock).Add(time.Minute).Format(time.TimeOnly), 0)
	o.store.AddTraffic(o.now, At(clock), traffic)
	o.flush()
	return o
}

// Stop keeps observing until a time, and shuts down.
func (o *Observer) Stop(clock string, index uint64) {
	o.t.Helper()
	o.See(clock, index).store.Stop(o.now, index, "terminated")
	o.flush()
}

func (o *Observer) flush() {
	o.t.Helper()
	if err := o.store.Flush(); err != nil {
		o.t.Fatal(err)
	}
}

// Markup is the reason of the hold in Incident.
const Markup = `<script>alert("db")</script> & <b>x</b>`

// Incident writes a history that two replicas observe from 21:00:00 to 21:10:00, and returns its directory.
//
//   - Only lb2 cannot reach app-1 from 21:01:10 to 21:01:30.
//   - Both workers of /shop are unreachable from 21:03:10 to 21:04:20; lb2 notices each change 2 s later.
//   - The only worker of /blog is held from 21:06:00 to 21:07:30.
//   - /blog fails a fifth of its requests in the minute from 21:08:00.
func Incident(t testing.TB) string {
	p := New(t)
	p.Add(1, "21:00:00", Config("app-1", "", "http://10.0.1.21:8080"))
	p.Add(2, "21:00:01", Enable("app-1", "/shop"), Load("app-1", 90))
	p.Add(3, "21:00:02", Config("app-2", "", "http://10.0.1.22:8080"), Enable("app-2", "/shop"), Load("app-2", 90))
	p.Add(4, "21:00:03", Config("blog-1", "", "http://10.0.1.23:8080"), Enable("blog-1", "/blog"), Load("blog-1", 90))
	p.Add(5, "21:06:00", fsm.Command{Origin: fsm.FromOperator, Replica: "lb1", Source: "cli:ops", Op: fsm.OpHold, Route: "blog-1", By: "ops", Reason: Markup})
	p.Add(6, "21:07:30", fsm.Command{Origin: fsm.FromOperator, Replica: "lb1", Source: "cli:ops", Op: fsm.OpRelease, Route: "blog-1", By: "ops"})
	dir := p.Close()
	lost := func(worker string) api.Event {
		return api.Event{Op: observation.Lost, Route: worker, Detail: "connection refused"}
	}
	back := func(worker string) api.Event { return api.Event{Op: observation.Back, Route: worker} }
	traffic := func(path string, failed uint64) observation.Traffic {
		return observation.Traffic{Context: path, Requests: 100, ServerErrors: failed}
	}
	for _, r := range []struct{ name, crash, recovery string }{{"lb1", "21:03:10", "21:04:20"}, {"lb2", "21:03:12", "21:04:22"}} {
		o := Observe(t, dir, r.name, "21:00:00").See("21:00:00", 1, api.Event{Op: observation.Leader, Peer: "lb1", Term: 4})
		o.Count("21:00:00", traffic("/shop", 0), traffic("/blog", 0), traffic("/wiki", 0))
		if r.name == "lb2" {
			o.See("21:01:10", 4, lost("app-1")).See("21:01:30", 4, back("app-1"))
		}
		o.See(r.crash, 4, lost("app-1"), lost("app-2"), api.Event{Op: observation.Unavailable, Context: "/shop", Detail: "app-1 unreachable, app-2 unreachable"})
		o.Count("21:03:00", traffic("/shop", 80))
		o.See(r.recovery, 4, back("app-1"), back("app-2"), api.Event{Op: observation.Available, Context: "/shop"})
		o.Count("21:04:00", traffic("/shop", 30))
		o.See("21:06:01", 5, api.Event{Op: observation.Unavailable, Context: "/blog", Detail: "blog-1 held"})
		o.Count("21:06:00", traffic("/blog", 100))
		o.See("21:07:31", 6, api.Event{Op: observation.Available, Context: "/blog"})
		o.Count("21:08:00", traffic("/blog", 20))
		o.Stop("21:10:00", 6)
		o.store.Close() // Windows keeps listing a deleted file while it is open
	}
	return dir
}
