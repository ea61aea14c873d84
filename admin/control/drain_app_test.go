package control_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

func TestHoldApplicationOnAllWorkers(t *testing.T) {
	f := apitest.NewCluster(t)
	base := startAPI(t, f, nil)
	change := func(path, body string) (int, map[string]any) {
		t.Helper()
		return apitest.Send(t, "POST", base+path, body, "X-Quorate-Request", "1", "Sec-Quorate-User", "ops")
	}
	const hold, release = "/api/v1/contexts/hold", "/api/v1/contexts/release"
	for _, c := range []struct {
		path, body string
		code       int
		field      string // expected field of the error response
	}{
		{hold, `{"context":"/shop"}`, 400, "context"}, // two sites have it
		{hold, `{"context":"/shop","all_names":true,"reason":"new version","page":"<h1>Back at 10"}`, 200, ""},
		{hold, `{"context":"/shop"}`, 200, ""}, // repeated request
		{hold, `{"context":"/api"}`, 200, ""},
		{hold, `{"context":"/new"}`, 404, "context"},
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
	apps := f.Current().AppHolds()
	if len(apps) != 2 || apps[1].Path != "/shop" || apps[1].Page != "<h1>Back at 10" || apps[1].Hold.Reason != "new version" || apps[1].Hold.By != "ops" {
		t.Fatalf("%+v", apps)
	}

	if code, got := apitest.Send(t, "GET", base+"/api/v1/contexts/drain?context=/shop", ""); code != 200 || got["context"] != "/shop" || got["route"] != "" {
		t.Errorf("%d %v", code, got)
	}
	if code, _ := change(release, `{"context":"/shop"}`); code != 200 || len(f.Current().AppHolds()) != 1 || f.Current().Node("app-1").Context("", "/shop").Hold.Mode != fsm.HoldNone {
		t.Errorf("released: %d %+v", code, f.Current().AppHolds())
	}
}

// stateOfShop returns a state in which w1 has /shop under two host names, after further commands of an operator.
func stateOfShop(t *testing.T, schema uint16, more ...fsm.Command) *fsm.State {
	t.Helper()
	st := fsm.New()
	for _, c := range append([]fsm.Command{
		{Op: fsm.OpSchema, Version: schema},
		{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}},
		{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"shop.example", "www.shop.example"}, Contexts: []fsm.Path{"/shop"}},
	}, more...) {
		var result fsm.Result
		if st, result = fsm.Preview(st, c); result.Code != fsm.OK {
			t.Fatalf("%s: %s", c.Op, result.Mess)
		}
	}
	return st
}

func TestChangeOfAnApplicationIncludesTheHoldsOfEarlierSchemas(t *testing.T) {
	hold := func(alias string, path fsm.Path) fsm.Command {
		return fsm.Command{Op: fsm.OpHold, Alias: alias, Context: path}
	}
	eachName := []fsm.Command{hold("shop.example", "/shop"), hold("www.shop.example", "/shop")}
	for name, c := range map[string]struct {
		schema  uint16
		earlier []fsm.Command
		op      fsm.Op
		context string
		want    string
	}{
		"stored names": {10, nil, fsm.OpHold, "shop.example/shop", "[HOLD shop.example/shop [* www.shop.example]]"},
		"a drain after a hold of each name": {10, eachName, fsm.OpDrain, "shop.example/shop",
			"[DRAIN shop.example/shop [* www.shop.example] DRAIN www.shop.example/shop []]"},
		"a release of each name":      {10, eachName, fsm.OpRelease, "www.shop.example/shop", "[RELEASE www.shop.example/shop [] RELEASE shop.example/shop []]"},
		"a hold beside a final slash": {10, []fsm.Command{hold("", "/shop/")}, fsm.OpHold, "/shop/", "[HOLD /shop []]"},
		"a release of a final slash":  {10, []fsm.Command{hold("", "/gone/")}, fsm.OpRelease, "/gone/", "[RELEASE /gone [] RELEASE /gone/ []]"},
	} {
		st, q := stateOfShop(t, c.schema, c.earlier...), &api.IntentRequest{Context: c.context}
		if err := control.ResolveIntent(q, st, "", c.op); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, command := range control.AppCommands(st, c.op, q) {
			got = append(got, fmt.Sprintf("%s %s%s %v", command.Op, command.Alias, command.Context, command.Aliases))
		}
		apitest.WantEqual(t, name, fmt.Sprint(got), c.want)
	}
}

func TestPathThatAWorkerHasRegisteredKeepsItsFinalSlash(t *testing.T) {
	st := stateOfShop(t, 10, fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/odd/"}})
	id, err := control.ResolveApplication(st, "/odd/", "")
	apitest.WantEqual(t, "the application", fmt.Sprint(id, err), "/odd/ <nil>")
}
