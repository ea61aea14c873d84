//go:build check

package scale

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// With ten times as many sites at /, a status, a scrape and the memory cost at most ten times as much. The
// test compares allocated bytes, which do not depend on the speed of the host.
func TestCheckScaleSites(t *testing.T) {
	testenv.SkipIfShort(t)
	if _, err := buildInstrumented(); err != nil {
		t.Fatal(err)
	}
	const margin = 1.2 // slices and maps grow in steps
	few, many := measureSites(t, 100), measureSites(t, 1000)
	for what := range few {
		ratio := many[what] / few[what]
		t.Logf("figure: %s: %.0f KB with 100 sites, and %.1f times as much with 1,000", what, few[what]/1000, ratio)
		if ratio > 10*margin {
			t.Errorf("%s grows faster than the number of sites", what)
		}
	}
}

// measureSites returns the costs, in bytes, of a replica whose sites have had a request each. Every tenth
// is stopped.
func measureSites(t *testing.T, sites int) map[string]float64 {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"mcmp.rate.per_source=0"}})
	c.StartAll()
	defer c.StopReplica(0)
	r := c.Replicas[0]
	for i, port := range e2ekit.StartStubWorkers(t, sites) {
		name, host := fmt.Sprint("w", i), fmt.Sprintf("site-%d.example", i)
		app := "JVMRoute=" + name + "&Alias=" + host + "&Context=/"
		e2ekit.MustSendMCMP(t, r.MCMP, "CONFIG", "/", e2ekit.ConfigBody(name, port))
		e2ekit.MustSendMCMP(t, r.MCMP, "ENABLE-APP", "/", app)
		e2ekit.MustSendMCMP(t, r.MCMP, "STATUS", "/", e2ekit.StatusBody(name, 100))
		request, err := http.NewRequest(http.MethodGet, "http://"+r.Traffic+"/", nil)
		c.Must(err)
		request.Host = host
		response, err := http.DefaultClient.Do(request)
		c.Must(err)
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", host, response.Status)
		}
		if i%10 == 0 {
			e2ekit.MustSendMCMP(t, r.MCMP, "STOP-APP", "/", app)
		}
	}
	if n := len(c.Status(0).Workers.Unavailable); n != sites/10 {
		t.Errorf("%d of %d sites are unavailable", n, sites)
	}
	allocatedBy := func(path string) float64 {
		const repetitions = 20
		before := readAllocatedBytes(c)
		for range repetitions {
			response, err := http.Get("http://" + r.Admin + path)
			c.Must(err)
			io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		return (readAllocatedBytes(c) - before) / repetitions
	}
	return map[string]float64{"memory": 1000 * float64(c.Memory(0)["RssAnon"]), "status": allocatedBy("/api/v1/status"), "scrape": allocatedBy("/metrics")}
}

// readAllocatedBytes returns the bytes that the first replica has allocated so far. Unlike
// Cluster.Metric, it has no timeout, because a large scrape can take long on a busy host.
func readAllocatedBytes(c *e2ekit.Cluster) (bytes float64) {
	response, err := http.Get("http://" + c.Replicas[0].Admin + "/metrics")
	c.Must(err)
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	c.Must(err)
	_, value, _ := strings.Cut(string(metrics), "\ngo_memstats_alloc_bytes_total ")
	_, err = fmt.Sscan(value, &bytes)
	c.Must(err)
	return bytes
}
