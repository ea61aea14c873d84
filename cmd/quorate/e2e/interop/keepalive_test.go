//go:build check || soak

package interop

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// testShortKeepAlive sends about ten POSTs per second to a Tomcat that closes connections after one
// idle second. The requests are sent evenly, in bursts one second apart, and at random intervals,
// so that they find connections that are reusable, expired or just being closed.
func testShortKeepAlive(t *testing.T, lasts time.Duration) {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	appserver.StartTomcat(t, appserver.BuildTomcat(t), "w1", []string{c.Replicas[0].MCMP}, "-DkeepAliveTimeout=1000")
	appserver.WaitUsable(c, "w1", "/shop")

	const users = 12
	queue := make(chan string)
	var group sync.WaitGroup
	var mu sync.Mutex
	var failed []string
	for range users {
		group.Go(func() {
			me := localcluster.NewUser(c.Replicas[0].Traffic)
			defer me.HangUp()
			for id := range queue {
				if err := e2ekit.SendWithID(me, http.MethodPost, "/shop/once", id); err != nil {
					mu.Lock()
					failed = append(failed, err.Error())
					mu.Unlock()
				}
			}
		})
	}
	sent := 0
	post := func() {
		queue <- fmt.Sprintf("post-%d", sent)
		sent++
	}
	for end := time.Now().Add(lasts); time.Now().Before(end); {
		for range 50 {
			post()
			time.Sleep(100 * time.Millisecond)
		}
		for range 5 { // bursts about 1 s apart, just as Tomcat closes its idle connections
			for range 10 {
				post()
			}
			time.Sleep(900*time.Millisecond + rand.N(200*time.Millisecond))
		}
		for range 50 {
			post()
			time.Sleep(time.Duration(rand.ExpFloat64() * float64(100*time.Millisecond)))
		}
	}
	close(queue)
	group.Wait()

	resp, sum, err := localcluster.NewUser(c.Replicas[0].Traffic).Send(http.MethodGet, "GET /shop/sum HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("figure: %d POST in %s to a Tomcat with keepAliveTimeout 1 s: %d errors; ids and posts that arrived: %s", sent, lasts, len(failed), sum)
	for _, f := range failed[:min(10, len(failed))] {
		t.Error(f)
	}
	if want := fmt.Sprintf("%d %d", sent, sent); resp.StatusCode != http.StatusOK || string(sum) != want {
		t.Errorf("arrived %q, want %q", sum, want)
	}
}
