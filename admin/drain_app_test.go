package admin

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestHoldApplicationOnAllWorkers(t *testing.T) {
	f := newFakeCluster(t)
	base := f.startAPI(t, nil)
	change := func(path, body string) (int, map[string]any) {
		t.Helper()
		return sendChange(t, "POST", base+path, body, "X-Quorate-Request", "1", userHeader, "ops")
	}
	const hold, release = "/api/v1/contexts/hold", "/api/v1/contexts/release"
	for _, c := range []struct {
		path, body string
		code       int
		field      string // expected field of the error response
	}{
		{hold, `{"context":"/shop","reason":"new version","page":"<h1>Back at 10"}`, 200, ""},
		{hold, `{"context":"/shop"}`, 200, ""}, // repeated request
		{hold, `{"context":"/new"}`, 200, ""},  // not deployed on any worker yet
		{hold, `{}`, 400, "context"},
		{hold, `{"context":"shop"}`, 400, "context"},
		{hold, `{"context":"/shop","page":"` + strings.Repeat("x", fsm.MaxPage+1) + `"}`, 400, "page"},
		{"/api/v1/contexts/stop", `{"context":"/shop"}`, 404, ""},
		{"/api/v1/workers/app-1/hold", `{"context":"/shop","page":"x"}`, 400, "page"},
	} {
		if code, got := change(c.path, c.body); code != c.code || (code != 200 && got["field"] != c.field) {
			t.Errorf("%s %.60s: %d %v", c.path, c.body, code, got)
		}
	}
	apps := f.state().AppHolds()
	if len(apps) != 2 || apps[1].Path != "/shop" || apps[1].Page != "<h1>Back at 10" || apps[1].Hold.Reason != "new version" || apps[1].Hold.By != "ops" {
		t.Fatalf("%+v", apps)
	}

	// The manager page cannot release the hold for a single worker.
	n := f.state().Node("app-1")
	c := n.Context("", "/shop")
	if got := checkCanEnable(n, c); got == nil || !strings.HasSuffix(got.mess, "quorate release --context /shop") {
		t.Error(got)
	}

	if code, got := sendChange(t, "GET", base+"/api/v1/contexts/drain?context=/shop", ""); code != 200 || got["context"] != "/shop" || got["route"] != "" {
		t.Errorf("%d %v", code, got)
	}
	if code, _ := change(release, `{"context":"/shop"}`); code != 200 || len(f.state().AppHolds()) != 1 || f.state().Node("app-1").Context("", "/shop").Hold.Mode != fsm.HoldNone {
		t.Errorf("released: %d %+v", code, f.state().AppHolds())
	}
}
