package console

import (
	"context"
	"errors"
	"fmt"
	"html"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// shopWorkers returns four workers. All but w4 run /shop, and none accepts new sessions for it.
func shopWorkers() api.Workers {
	since := time.Date(2026, 11, 24, 21, 12, 0, 0, time.UTC)
	hosts := []string{"shop.example"}
	on := func(path string) api.Context {
		return api.Context{Aliases: hosts, Path: path, Status: "ENABLED", Effective: "ENABLED"}
	}
	held, stopped := on("/shop"), on("/shop")
	held.Effective, held.Hold = "STOPPED", &api.Hold{Mode: "hold", By: "ops", Reason: "update", Since: since}
	stopped.Effective, stopped.Status = "STOPPED", "STOPPED"
	held.Obstacles, stopped.Obstacles = eligibility.Held, eligibility.Stopped
	unreachable := func(path string) api.Context {
		c := on(path)
		c.Obstacles = eligibility.Unreachable
		return c
	}
	worker := func(name, domain, status, why string, usable bool, contexts ...api.Context) api.Worker {
		return api.Worker{Route: name, Balancer: "mycluster", Domain: domain, Type: "http", Host: "10.0.0.1", Port: 8080, Load: 50,
			Status: status, Why: why, Usable: usable, Contexts: contexts, Reachable: map[string]bool{"lb1": true, "lb2": true}}
	}
	return api.Workers{
		Workers: []api.Worker{
			worker("w1", "blue", "unreachable", "no replica can connect", false, unreachable("/shop"), unreachable("/shop/admin")),
			worker("w2", "blue", "up", "takes new sessions", true, held, on("/shop/admin")),
			worker("w10", "green", "up", "takes new sessions", true, stopped, on("/api")),
			worker("w4", "green", "up", "takes new sessions", true, on("/api")),
		},
		Unavailable: []api.Unavailable{{Context: "/shop", Hosts: hosts, Workers: []string{"w1", "w2", "w10"}}},
		Away:        []api.Away{{Route: "w5", Hold: api.Hold{Mode: "drain", By: "ops", Reason: "new disk", Since: since}}},
		Refused:     []api.RefusedWorker{{Worker: "w6", Source: "10.0.0.6", Why: "another worker has its address", Since: since}},
	}
}

func startShop(t *testing.T, change func(*Config)) testConsole {
	return startConsole(t, func(c *Config) {
		c.Workers = shopWorkers
		c.WorkersAt = func(string) (api.Workers, error) {
			w := shopWorkers()
			w.At, w.Notes = "2026-11-24T21:12:00Z", []string{"lb1 reached all workers then"}
			return w, nil
		}
		c.Traffic = func(context.Context) api.TrafficHistory {
			return api.TrafficHistory{Recent: api.RecentTraffic{Workers: map[string]api.RecentRate{"w4": {Rate: api.Rate{Requests: 20, Errors: 0.4, P50: 0.004, P99: 0.038}}}},
				Workers: map[string]api.WorkerHour{"w4": {Requests: 1200, Errors: 7, Sessions: 30, InFlight: map[string]int64{"lb1": 2, "lb2": 1}}}}
		}
		c.History = func(q api.HistoryQuery) (api.History, error) {
			return api.History{Events: []api.Happening{{At: "7", Workers: []string{q.About}, What: "registered", Who: "the worker"}}}, nil
		}
		if change != nil {
			change(c)
		}
	})
}

var tag = regexp.MustCompile(`<[^>]*>`)

// fetchPageText returns the visible text of a page's main element, with "|" between table cells.
func fetchPageText(t *testing.T, url string) string {
	t.Helper()
	code, body := get(t, url)
	if code != 200 {
		t.Fatalf("%s: %d\n%s", url, code, body)
	}
	_, body, _ = strings.Cut(body, `<main id="main"`)
	_, body, _ = strings.Cut(body, ">")
	body, _, _ = strings.Cut(body, "</main>")
	body = strings.NewReplacer("</td>", " | ", "</th>", " | ").Replace(body)
	return strings.Join(strings.Fields(html.UnescapeString(tag.ReplaceAllString(body, " "))), " ")
}

// assertInOrder fails the test unless the page contains the texts in the given order.
func assertInOrder(t *testing.T, page string, texts ...string) {
	t.Helper()
	rest := page
	for _, s := range texts {
		_, after, found := strings.Cut(rest, s)
		if !found {
			t.Errorf("%q is missing, or not in order, in\n%s", s, page)
			return
		}
		rest = after
	}
}

// A search for /shop lists the workers that run it and why each one receives no traffic.
func TestPathSearchExplainsUnavailability(t *testing.T) {
	base := startShop(t, nil).URL
	for _, asked := range []string{"/shop", "/shop/cart?id=1", "http://shop.example/shop;jsessionid=1.w1"} {
		page := fetchPageText(t, base+"/workers?q="+url.QueryEscape(asked))
		assertInOrder(t, page, "/shop is deployed on 3 workers: none accepting new sessions",
			"w1", "unreachable no replica can connect", "/shop : no new sessions",
			"w2", "/shop : no requests: put on hold by ops 2026-11-24 21:12:00 UTC : “ update ”",
			"w10", "/shop : no requests: stopped by the worker")
		if strings.Contains(page, "w4") {
			t.Errorf("%s: w4 does not have it\n%s", asked, page)
		}
	}
	assertInOrder(t, fetchPageText(t, base+"/workers?q=/shop/admin/x"), "/shop/admin is deployed on 2 workers: 1 accepting new sessions", "w1", "w2")
	closed := startShop(t, func(c *Config) {
		c.Workers = func() api.Workers {
			w := shopWorkers()
			w.Applications = []api.Intent{{Context: "/shop", Hold: api.Hold{Mode: "hold", By: "ops", Reason: "new release", AllWorkers: true}}, {Context: "/api"}}
			return w
		}
	}).URL
	page := fetchPageText(t, closed+"/workers?q=/shop")
	assertInOrder(t, page, "/shop : put on hold on all workers by ops", "new release", "Release…", "w1")
	if strings.Contains(page, "/api") {
		t.Errorf("another application\n%s", page)
	}
	assertInOrder(t, fetchPageText(t, base+"/workers?q=/nothing"), "No application matches this path")
}

func TestWorkerTableFiltersAndSorts(t *testing.T) {
	base := startShop(t, nil).URL
	names := regexp.MustCompile(`data-key="([^"]+)"`)
	for query, want := range map[string]string{
		"":                      "w1 w6 w5 w2 w4 w10", // least healthy first
		"sort=name":             "w1 w2 w4 w5 w6 w10",
		"sort=requests":         "w4 w1 w2 w5 w6 w10",
		"sort=nonsense":         "w1 w6 w5 w2 w4 w10",
		"q=green":               "w4 w10",
		"q=SHOP.example":        "w1 w2 w4 w10",
		"q=its+address":         "w6",
		"q=ap":                  "w4 w10", // matches /api
		"state=off":             "w1 w6 w5",
		"state=held":            "w5 w2",
		"q=/shop&state=off":     "w1 w2 w10",
		"domain=blue":           "w1 w2",
		"like=w2":               "w1 w2",
		"like=w4":               "w4",
		"like=w9":               "",
		"by=domain":             "w6 w5 w1 w2 w4 w10",
		"by=context&q=/api":     "w4 w10",
		"by=context&q=/shop&x=": "w1 w2 w10",
		"page=9":                "w1 w6 w5 w2 w4 w10",
	} {
		_, body := get(t, base+"/workers?"+query)
		var got []string
		for _, m := range names.FindAllStringSubmatch(body, -1) {
			got = append(got, m[1])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}

func TestWorkersTable(t *testing.T) {
	base := startShop(t, nil).URL
	page := fetchPageText(t, base+"/workers")
	assertInOrder(t, page, "4 workers, 3 available.", "w6 |", "refused correct the worker's configuration", "Registration rejected 2026-11-24 21:12:00 UTC , from 10.0.0.6 : another worker has its address",
		"w5 |", "away", "set to drain by ops", "new disk", "w4 http://10.0.0.1:8080 , green | up takes new sessions | 50 | 3 lb1 2, lb2 1 | 30 | 20 | 2% | 4 ms / 38 ms |")
	page = fetchPageText(t, base+"/workers?by=context")
	assertInOrder(t, page, "/shop 3 workers, none accepting new sessions", "/api 2 workers, all accepting new sessions", "/shop/admin 2 workers, 1 accepting new sessions")
	past := fetchPageText(t, base+"/workers?at=812")
	assertInOrder(t, past, "lb1 reached all workers then")
	for _, now := range []string{"In flight", "Drain…"} {
		if !strings.Contains(page, now) || strings.Contains(past, now) {
			t.Errorf("%s: only the present has it\n%s\n%s", now, page, past)
		}
	}
	empty := startShop(t, func(c *Config) { c.Workers = func() api.Workers { return api.Workers{} } }).URL
	assertInOrder(t, fetchPageText(t, empty+"/workers"), "0 workers", "No workers have registered yet.")
	lost := startShop(t, func(c *Config) {
		c.WorkersAt = func(string) (api.Workers, error) {
			return api.Workers{}, api.InvalidRequestError{Err: errors.New("not there yet")}
		}
	}).URL
	if code, body := get(t, lost+"/workers?at=999"); code != 400 || !strings.Contains(body, "not there yet") {
		t.Errorf("%d\n%s", code, body)
	}
}

func TestWorkerPage(t *testing.T) {
	base := startShop(t, nil).URL
	assertInOrder(t, fetchPageText(t, base+"/workers/w1"), "w1", "unreachable no replica can connect", "Restart the worker", "2 applications", "/shop | shop.example | no new sessions")
	assertInOrder(t, fetchPageText(t, base+"/workers/w4"), "lb1 | yes | 2", "lb2 | yes | 1", "Recent events", "w4 registered | the worker |")
	assertInOrder(t, fetchPageText(t, base+"/workers/w5"), "away", "set to drain by ops")
	assertInOrder(t, fetchPageText(t, base+"/workers/w9"), "w9 is not registered")
	assertInOrder(t, fetchPageText(t, base+"/workers/w2?at=812"), "lb1 reached all workers then", "put on hold by ops")
	odd := startShop(t, func(c *Config) {
		c.Workers = func() api.Workers {
			w := shopWorkers()
			w.Workers[0].Route = "a/b?c#d%20"
			return w
		}
	}).URL
	_, body := get(t, odd+"/workers?q=a/b")
	link := regexp.MustCompile(`href="(/workers/[^"]+)"`).FindStringSubmatch(body)
	if link == nil {
		t.Fatal(body)
	}
	assertInOrder(t, fetchPageText(t, odd+html.UnescapeString(link[1])), "a/b?c#d%20", "unreachable")
}

// A worker's URL has the escaped name in its path. Names that browsers treat as dot segments go in
// the query instead.
func TestWorkerAddress(t *testing.T) {
	q := &request{}
	for name, want := range map[string]string{"w1": "/workers/w1", "a/../b": "/workers/a%2F..%2Fb", "..": "/workers/-?route=.."} {
		if got := q.Worker(name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	assertPageContains(t, startShop(t, nil).URL+"/workers/w1", `<a href="/workers" aria-current="true">Workers</a>`)
}

func TestApplicationsPageShowsFleets(t *testing.T) {
	base := startShop(t, nil).URL
	assertInOrder(t, fetchPageText(t, base+"/applications"), "3 applications on 4 workers",
		"All workers | w1 and 1 more | w10 | w4 |",
		"/shop shop.example | Down w1 is unreachable; w2 is held; w10 is stopped | 0 | – | – | 0 of 3 | 0 of 2 | 0 of 1 | |",
		"/shop/admin shop.example | Degraded w1 is unreachable | 0 | – | – | 1 of 2 | 1 of 2 | | |",
		"/api shop.example | Healthy | 0 | – | – | 2 | | 1 | 1 |")
	page := fetchPageText(t, base+"/applications?q=/api")
	assertInOrder(t, page, "/api", "| 2 | 1 | 1 |")
	if strings.Contains(page, "/shop") {
		t.Errorf("more than was looked for\n%s", page)
	}
	assertInOrder(t, fetchPageText(t, base+"/applications?q=zzz"), "No applications match the search.")
}

// An application that is held on all workers has a release button in its row.
func TestHeldApplicationCanBeReleased(t *testing.T) {
	list := api.Workers{
		Applications: []api.Intent{{Context: "/api", Alias: "b.example", Hold: api.Hold{Mode: "hold", By: "ops", AllWorkers: true}}},
		Workers:      []api.Worker{{Route: "app-1", Contexts: []api.Context{{Path: "/api", Aliases: []string{"a.example", "b.example"}}, {Path: "/shop"}}}},
	}
	_, body := get(t, startConsole(t, func(c *Config) { c.Workers = func() api.Workers { return list } }).URL+"/applications")
	_, matrix, _ := strings.Cut(body, `<table id="matrix"`)
	assertContains(t, matrix, `data-act="release" data-context="/api" data-alias="b.example"`, `data-act="hold" data-context="/shop"`)
	if strings.Contains(matrix, `data-act="hold" data-context="/api"`) {
		t.Error("it offers to hold what is held")
	}
}

// identicalWorkers returns many workers that run the same applications.
func identicalWorkers(workers, contexts int) api.Workers {
	list := api.Workers{}
	hosts := []string{"default-host", "localhost"}
	for i := range workers {
		w := api.Worker{Route: fmt.Sprintf("app-%d", i), Balancer: "mycluster", Domain: fmt.Sprintf("d%d", i%4), Type: "http", Host: "10.0.0.1", Port: 8000 + i,
			Load: 1 + i%100, Status: "up", Why: "takes new sessions", Usable: true, Reachable: map[string]bool{"lb1": true, "lb2": true, "lb3": true}}
		for k := range contexts {
			w.Contexts = append(w.Contexts, api.Context{Aliases: hosts, Path: fmt.Sprintf("/shop-%d", k), Status: "ENABLED", Effective: "ENABLED"})
		}
		list.Workers = append(list.Workers, w)
	}
	return list
}

// Pages stay small with many workers.
func TestPagesStaySmallWithManyWorkers(t *testing.T) {
	many := identicalWorkers(1000, 50)
	base := startShop(t, func(c *Config) { c.Workers = func() api.Workers { return many } }).URL
	for _, path := range []string{"/workers", "/workers?by=context", "/workers?q=shop", "/applications", "/workers/app-1"} {
		code, body := get(t, base+path)
		if rows := strings.Count(body, "<tr"); code != 200 || len(body) > 150_000 || rows > 110 {
			t.Errorf("%s: %d, %d bytes, %d rows", path, code, len(body), rows)
		}
	}
	assertInOrder(t, fetchPageText(t, base+"/workers?page=20&sort=name"), "app-999", "Previous 951–1,000 of 1,000")
}

// BenchmarkPages measures page rendering, which live updates repeat up to once per second for every
// open page.
func BenchmarkPages(b *testing.B) {
	many := identicalWorkers(1000, 50)
	c := New(Config{Status: sampleStatus, HeadlineParts: emptyHeadline, Counters: noCounters, Workers: func() api.Workers { return many }, Traffic: func(context.Context) api.TrafficHistory { return api.TrafficHistory{} }})
	for _, path := range []string{"/workers", "/workers?q=/shop-7", "/workers?q=shop", "/workers?by=context", "/applications"} {
		b.Run(path, func(b *testing.B) {
			pages := c.Pages()
			r := httptest.NewRequest("GET", path, nil)
			b.ReportAllocs()
			for b.Loop() {
				w := httptest.NewRecorder()
				if pages["GET "+r.URL.Path].ServeHTTP(w, r); w.Code != 200 {
					b.Fatal(w.Body)
				}
			}
		})
	}
}

// All text from workers, operators and the query is escaped.
func TestWorkerPagesEscapeAllText(t *testing.T) {
	const evil = `"><script>alert(1)</script>'/..`
	hold := &api.Hold{Mode: "hold", By: evil, Reason: evil}
	base := startShop(t, func(c *Config) {
		c.Workers = func() api.Workers {
			return api.Workers{
				Workers: []api.Worker{{Route: evil, Balancer: evil, Domain: evil, Type: evil, Host: evil, Source: evil, Status: evil, Why: evil, Hold: hold,
					Reachable: map[string]bool{evil: true, "lb2": false}, Missing: []api.Missing{{Names: []string{evil}, Limit: evil}},
					Contexts: []api.Context{{Path: "/" + evil, Aliases: []string{evil}, Status: evil, Effective: evil, Hold: hold}}}},
				Away:         []api.Away{{Route: evil + "2", Context: evil, Hold: *hold}},
				Refused:      []api.RefusedWorker{{Source: evil, Why: evil}},
				Applications: []api.Intent{{Context: "/" + evil, Alias: evil, Hold: *hold}},
			}
		}
	}).URL
	asked := url.QueryEscape(evil)
	for _, path := range []string{"/workers", "/workers?by=context", "/workers?by=domain", "/workers?q=" + asked + "&domain=" + asked + "&like=" + asked, "/workers?q=/" + asked,
		"/workers/" + url.PathEscape(evil), "/workers/" + asked + "x", "/applications", "/applications?q=" + asked} {
		code, body := get(t, base+path)
		if code != 200 || !strings.Contains(body, "alert(1)") || strings.Contains(body, "<script>") {
			t.Errorf("%s: %d\n%s", path, code, body)
		}
	}
}

func TestWorkersAreFoundByTheirBalancer(t *testing.T) {
	first, second := siteWorker("first-1", "a.example"), siteWorker("second-1", "a.example")
	first.Balancer, second.Balancer = "blue", "green"
	page := startSites(t, first, second) + "/workers?"
	for _, query := range []string{"balancer=blue", "q=BLUE"} {
		assertPageContains(t, page+query, "first-1")
		assertPageLacks(t, page+query, "second-1")
	}
}
