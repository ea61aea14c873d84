package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
)

func TestUnpublishedApplicationIsReportedWhileClientsKeepAsking(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.registerAliases("w1", "shop.example")
	shop := appid.ID{Host: "shop.example", Path: "/"}
	for range minUnpublishedDemand {
		if list := r.Unpublished(); list != nil {
			t.Fatalf("too early: %+v", list)
		}
		r.getHost("WWW.example:8080").want(t, 404, "")
	}
	if list := r.Unpublished(); len(list) != 1 || list[0].Host != "www.example" || list[0].Application != shop || r.HasHadUsers(shop) {
		t.Errorf("got %+v", list)
	}
	if got := r.Requests(&requestlog.Query{Limit: 1}).Requests[0].Cause(); !strings.Contains(got, "do not list this host name") {
		t.Errorf("the request's cause is %q", got)
	}
	if list := r.unpublished.recent(time.Now(), unpublishedMemory); len(list) != 1 {
		t.Fatalf("got %+v", list)
	}

	r.setRules(fsm.Rule{Hosts: []string{"www.example"}, Action: "reject"})
	if list := r.Unpublished(); list != nil {
		t.Errorf("after the operator has rejected the name: %+v", list)
	}
	r.getHost("shop.example").want(t, 200, "w1")
	if !r.HasHadUsers(shop) {
		t.Error("the application has had no users")
	}
	if list := r.unpublished.recent(time.Now().Add(unpublishedMemory+time.Second), unpublishedMemory); list != nil {
		t.Errorf("after a pause: %+v", list)
	}
}

func TestScanOfHostNamesDoesNotDisplaceTheNameThatClientsUse(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.registerAliases("w1", "shop.example")
	for range minUnpublishedDemand {
		r.getHost("www.example")
	}
	c := dial(t, r.addr)
	for i := range maxCountedSubjects + 10 {
		c.send(fmt.Sprintf("GET / HTTP/1.1\r\nHost: scan%d.example\r\n\r\n", i))
		c.read("GET").want(t, 404, "")
	}
	if list := r.Unpublished(); len(list) != 1 || list[0].Host != "www.example" {
		t.Errorf("got %+v", list)
	}
	if n := len(r.unpublished.recent(time.Now(), unpublishedMemory)); n != maxCountedSubjects {
		t.Errorf("%d names are counted", n)
	}
}

func TestUsersBeforeAChangeOfTheRulesDoNotCount(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	root := appid.ID{Path: "/"}
	for _, prefix := range []string{"/a", "/b"} {
		r.getHost("localhost").want(t, 200, "w1")
		if !r.HasHadUsers(root) {
			t.Error("the request does not count")
		}
		r.setRules(fsm.Rule{PathPrefix: prefix, Action: "reject"})
		if r.HasHadUsers(root) {
			t.Errorf("a request before the rule for %s counts", prefix)
		}
	}
}

func TestRequestsForAnAddressAreReportedOnlyIfTheWorkerServesNobody(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.registerAliases("w1", "shop.example")
	for range minUnpublishedDemand {
		r.getHost("203.0.113.10").want(t, 404, "")
	}
	if list := r.Unpublished(); len(list) != 1 {
		t.Errorf("before the first user: got %+v", list)
	}
	r.getHost("shop.example").want(t, 200, "w1")
	if list := r.Unpublished(); list != nil {
		t.Errorf("got %+v", list)
	}
}
