package route

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// describeReadiness returns the paths that Unready returns for w1, or its reason.
func (w *fixture) describeReadiness(path fsm.Path, ifReleased bool) string {
	ready, why := w.table.UnreadyOf("w1", appid.ID{Path: path}, ifReleased)
	var paths []string
	for _, x := range ready {
		paths = append(paths, string(x.Context.Path))
		if !x.Enabled {
			paths = append(paths, "(drained)")
		}
	}
	return strings.Join(paths, " ") + why
}

func TestUnreadyNamesTheStateOfTheWorker(t *testing.T) {
	for _, c := range []struct{ state, want, ifReleased string }{
		{"", "not registered", "not registered"},
		{"up", "/shop", "/shop"},
		{"standby", "/shop", "/shop"},
		{"outlier", "/shop", "/shop"},
		{"down", "has not reported a load factor yet", "has not reported a load factor yet"},
		{"disabled", "/shop: the application is disabled", "/shop: the application is disabled"},
		{"unchecked", "/shop: the application has not passed its health check yet", "/shop: the application has not passed its health check yet"},
		{"failing", "/shop is failing: errors", "/shop is failing: errors"},
		{"ejected", "/shop is ejected: errors", "/shop"},
	} {
		w := workersInStates(t, checkedApplication, c.state)
		if got, ifReleased := w.describeReadiness("/shop", false), w.describeReadiness("/shop", true); got != c.want || ifReleased != c.ifReleased {
			t.Errorf("%+v: got %q and %q", c, got, ifReleased)
		}
	}
}

func TestUnreadyIgnoresDrainsOnlyIfAsked(t *testing.T) {
	const worker, context = "the whole worker is drained or held by ops 0s ago", "/a is drained or held by ops 0s ago"
	for _, c := range []struct {
		op               fsm.Op
		held, asked      fsm.Path
		want, ifReleased string
	}{
		{fsm.OpDrain, "", "/b", worker, "/b (drained)"},
		{fsm.OpHold, "", "/b", worker, worker},
		{fsm.OpDrain, "/a", "/a", context, "/a (drained)"},
		{fsm.OpHold, "/a", "/a", context, context},
		{fsm.OpDrain, "/a", "/b", "/b", "/b"},
		{fsm.OpDrain, "/a", "", "/b", "/a (drained) /b"},
		{fsm.OpDrain, "/a", "/c", "has not registered /c", "has not registered /c"},
		{fsm.OpRemove, "", "", "not registered", "not registered"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newFixture()
			w.now = time.Now().UnixMilli()
			w.start(t, 1, "localhost", 100, "/a", "/b")
			w.apply(t, fsm.Command{Op: c.op, Route: "w1", Context: c.held, By: "ops", Whole: c.op == fsm.OpRemove})
			if got, ifReleased := w.describeReadiness(c.asked, false), w.describeReadiness(c.asked, true); got != c.want || ifReleased != c.ifReleased {
				t.Errorf("%+v: got %q and %q", c, got, ifReleased)
			}
		})
	}
}

func TestUnreadyNamesAVersionThatIsNotLive(t *testing.T) {
	w := startRollout(t, 1)
	w.act(t, fsm.RolloutRollBack)
	w.act(t, fsm.RolloutFinish)
	for _, path := range []fsm.Path{"", "/shop"} {
		if got := w.describeReadiness(path, false); got != "its version of /shop is not live: no new sessions" {
			t.Errorf("%q: got %q", path, got)
		}
	}
}

func TestWorkerThatARolloutWithholdsIsUnready(t *testing.T) {
	w := startRollout(t, 1)
	got, ifReleased := w.describeReadiness("", false), w.describeReadiness("", true)
	if got != "the rollout of /shop is running at 0% to w1" || ifReleased != "/shop" {
		t.Errorf("got %q and %q", got, ifReleased)
	}
}

func TestThreeDenialsInARowMakeAWorkerUnready(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up")
	for i, denies := range []bool{true, true, false, true, true, true} {
		w.table.Node("w1").Denies(denies)
		want, wantUsable := "/shop", i < 5
		if !wantUsable {
			want = "/shop: the worker responds to every request with 403: check the AJP secret and allowedRequestAttributesPattern"
		}
		if got, usable := w.describeReadiness("", false), w.table.Standing("w1", w.now).Usable; got != want || usable != wantUsable {
			t.Errorf("after response %d: got %q, and usable is %t", i, got, usable)
		}
	}
}

func TestReadinessOfASiteIgnoresOtherSitesAtItsPath(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "shop.example", 100, "/app")
	w.apply(t, appCommand(fsm.OpDisable, "w1", "blog.example", "/app"))
	for _, c := range []struct {
		host  string
		ready int
		why   string
	}{
		{"shop.example", 1, ""},
		{"blog.example", 0, "blog.example/app: the application is disabled"},
		{"wiki.example", 0, "has not registered wiki.example/app"},
		{"", 0, "/app: the application is disabled"},
	} {
		if ready, why := w.table.UnreadyOf("w1", appid.ID{Host: c.host, Path: "/app"}, false); len(ready) != c.ready || why != c.why {
			t.Errorf("%+v: got %d contexts and %q", c, len(ready), why)
		}
	}
}

func TestUnreadyIgnoresMaintenanceOnlyIfAsked(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/a", "/b")
	want := func(path fsm.Path, ifReleased bool, prefix string) {
		t.Helper()
		if got := w.describeReadiness(path, ifReleased); !strings.HasPrefix(got, prefix) {
			t.Errorf("got %q, want %q", got, prefix)
		}
	}
	w.apply(t, fsm.Command{Op: fsm.OpHold, Context: "/a"})
	want("/a", true, "/a (drained)")
	want("/a", false, "/a is drained or held")
	want("", true, "/b")
	w.apply(t, appCommand(fsm.OpStop, "w1", "localhost", "/a"))
	want("/a", true, "/a: the application is stopped")
	w.apply(t, fsm.Command{Op: fsm.OpHold, Route: "w1"})
	want("/a", true, "the whole worker is drained or held")
}

func TestUnreadySaysWhyAWorkerHasNoApplication(t *testing.T) {
	w := newFixture()
	wantReason := func(want string) {
		t.Helper()
		if got := w.describeReadiness("", false); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	w.joinBalancer(t, "w1", "shop", "localhost", "/a")
	w.apply(t, appCommand(fsm.OpRemove, "w1", "localhost", "/a"))
	wantReason("has not registered an application")
	w.declareSite(t, "shop.example", "/shop", "shop")
	w.apply(t, appCommand(fsm.OpEnable, "w1", "localhost", "/b"))
	wantReason("no site of its balancer routes to its applications")
	w.apply(t, appCommand(fsm.OpEnable, "w1", "localhost", "/shop"))
	wantReason("/shop")
	w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "w1", Context: "/shop"})
	wantReason("all its applications are drained or held")
}
