//go:build check

package interop

import (
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Two Tomcats count the effects of each request, one over HTTP and one over AJP. Every method, with and without a
// session, meets a page that throws after its effect, a slow page and a pause of a whole Tomcat.
func TestCheckRequestsRunOnce(t *testing.T) {
	classes := appserver.BuildTomcat(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	traffic, mcmp := c.Addresses()
	tomcats := []*appserver.Tomcat{
		appserver.StartTomcat(t, classes, "w1", mcmp),
		appserver.StartTomcat(t, classes, "w2", mcmp, "-Dprotocol=AJP/1.3"),
	}
	for _, w := range tomcats {
		appserver.WaitUsable(c, w.Route, "/shop")
	}
	send := func(method, session, path string) loadgen.Record {
		client := loadgen.NewClient(loadgen.Config{Sessions: true, Fresh: true, Timeout: time.Minute})
		if session != "" {
			client.SetSession("none." + session)
		}
		return client.SendTo(traffic[0], loadgen.Request{Method: method, Path: path})
	}
	var ids []string
	// sendAll sends each method twice without a session, and once in a session of each worker.
	sendAll := func(event, query string, status int, requests *sync.WaitGroup) {
		for _, method := range []string{"GET", "HEAD", "OPTIONS", "PUT", "DELETE", "POST", "PATCH"} {
			for i, session := range []string{"", "", "w1", "w2"} {
				id := fmt.Sprint(event, "-", method, "-", i)
				ids = append(ids, id)
				requests.Go(func() {
					if r := send(method, session, "/shop/effect?id="+id+query); r.Status != status {
						t.Errorf("%s: want status %d: %s", id, status, r)
					}
				})
				if status != http.StatusOK {
					requests.Wait()
					send("GET", "w1", "/shop/session") // so that neither worker has just failed
					send("GET", "w2", "/shop/session")
				}
			}
		}
	}

	var requests sync.WaitGroup
	sendAll("error", "", http.StatusInternalServerError, &requests)
	sendAll("slow", "&ms=6000", http.StatusOK, &requests)
	requests.Wait()
	for _, w := range tomcats {
		c.Must(w.Signal(syscall.SIGSTOP))
		time.AfterFunc(6*time.Second, func() { w.Signal(syscall.SIGCONT) })
		sendAll("pause-"+w.Route, "&ms=0", http.StatusOK, &requests)
		requests.Wait()
		c.AwaitWorkersUp("w1", "w2")
	}

	total := 0
	for _, id := range ids {
		effects := 0
		for _, w := range tomcats {
			r := send("GET", w.Route, "/shop/effects?id="+id)
			count, err := strconv.Atoi(r.Body)
			if err != nil || r.Worker != w.Route {
				t.Fatalf("want the effects on %s: %s", w.Route, r)
			}
			effects += count
		}
		if effects != 1 {
			t.Errorf("%s has had %d effects", id, effects)
		}
		total += effects
	}
	t.Logf("figure: %d requests have had %d effects", len(ids), total)
}
