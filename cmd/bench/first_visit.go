//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// pathVisit is the Path of a job whose clients connect, request visitResources, and disconnect.
const pathVisit = contextReal + "/visit"

// plainVisitScenario is the first visit without compression, for which quorate needs a rule.
const plainVisitScenario = "first-visit-plain"

// visitResources are a page and the 29 files that it needs. Its scripts and style sheets have 1.3 MB.
var visitResources = sync.OnceValue(func() []resource {
	list := []resource{{path: "/visit", dest: "document", mediaType: "text/html;charset=UTF-8", content: htmlPage(10 << 10)}}
	add := func(extension, dest, mediaType string, content []byte) {
		path := fmt.Sprintf("/assets/visit/%d.%s", len(list), extension)
		list = append(list, resource{path: path, dest: dest, mediaType: mediaType, content: content})
	}
	for i, kB := range []int{140, 45, 20, 8, 4, 3} {
		add("css", "style", "text/css", fill(kB*1000, newBundler(uint64(i)).styleRule))
	}
	for i, kB := range []int{560, 190, 90, 70, 45, 30, 25, 20, 15, 10, 8, 6, 4, 3, 2, 2} {
		add("js", "script", "text/javascript", fill(kB*1000, newBundler(uint64(i)).function))
	}
	for i, kB := range []int{12, 8, 5, 4, 3, 2, 1} {
		image := make([]byte, kB*1000)
		rand.NewChaCha8([32]byte{byte(i)}).Read(image)
		add("webp", "image", "image/webp", image)
	}
	return list
})

// visitRequests returns the requests of a visit by client i.
func visitRequests(j *Job, i int) (requests []h2Request) {
	for _, r := range visitResources() {
		q := r.request(j, i, contextReal)
		q.needsCoding = j.Gzip && slices.Contains([]string{"script", "style"}, r.dest)
		requests = append(requests, q)
	}
	return requests
}

// loadVisits makes first visits, each on a new connection with j.Streams requests in flight.
func loadVisits(j *Job) (Result, error) {
	c := &loadState{Job: j}
	conf := clientTLS(j.CA, "h2")
	requests := make([][]h2Request, j.Clients)
	for i := range requests {
		requests[i] = visitRequests(j, i)
	}
	deadline := time.Now().Add(j.Warm + j.Measure + j.drainTimeout())
	return c.run(func(i int) error {
		conn, err := dialTLS(context.Background(), j.Address, c.dials.Add(1), conf)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.SetDeadline(deadline); err != nil {
			return err
		}
		client, err := newH2Client(conn, j, i, j.Streams, h2FrameSize)
		if err != nil {
			return err
		}
		sent := 0
		for n := range client.streams {
			client.streams[n].next = func() *h2Request {
				sent++
				return &requests[i][sent-1]
			}
		}
		return client.runRequests(func() bool { return c.countResponse() && sent < len(requests[i]) })
	})
}
