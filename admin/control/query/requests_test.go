package query_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// trustClients is the setting that lets a test choose the IDs of its requests.
const trustClients = "traffic.trusted_proxies=127.0.0.0/8"

// searchIDs returns the IDs of the requests that match a query, in the order of the response.
func searchIDs(t *testing.T, s *servertest.Server, query string) (ids []string) {
	t.Helper()
	var result requestlog.Result
	s.Call(t, "GET /api/v1/requests?"+query, "").Decode(t, 200, &result)
	for _, r := range result.Requests {
		ids = append(ids, r.ID)
	}
	return ids
}

// sendWithID sends a request and waits for its record, which is made after the response.
func sendWithID(t *testing.T, s *servertest.Server, id, target string, header ...string) {
	t.Helper()
	before := len(searchIDs(t, s, "id="+id))
	s.Get(t, target, append(header, "X-Request-Id: "+id)...)
	testenv.Eventually(t, "the request is recorded", func() bool { return len(searchIDs(t, s, "id="+id)) > before })
}

func reportOf(t *testing.T, s *servertest.Server, id string, status int) (report api.RequestReport) {
	t.Helper()
	s.Call(t, "GET /api/v1/requests/"+id, "").Decode(t, status, &report)
	return report
}

// wantNotes checks that the notes of a report contain the given texts, one in each.
func wantNotes(t *testing.T, report api.RequestReport, texts ...string) {
	t.Helper()
	if !slices.EqualFunc(report.Notes, texts, strings.Contains) {
		t.Errorf("the notes are %q, want %q", report.Notes, texts)
	}
}

// stepDetail returns the details of the routing steps with a name.
func stepDetail(report api.RequestReport, name string) (detail string) {
	for _, step := range report.Routing {
		if step.Step == name {
			detail += step.Detail
		}
	}
	return detail
}

func TestRequestsAreFoundInMemory(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, trustClients)
	for _, name := range []string{"w1", "w2"} {
		s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/shop"}, Handler: func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/shop/fail" {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}})
	}
	sendWithID(t, s, "good", "/shop/cart?token=SECRET", "Cookie: JSESSIONID=SECRET.w2")
	sendWithID(t, s, "failed", "/shop/fail", "Cookie: JSESSIONID=SECRET.w1")
	sendWithID(t, s, "unrouted", "/nothing")

	t.Run("filters select requests", func(t *testing.T) {
		for query, want := range map[string]string{
			"": "failed good unrouted", "replica=lb1": "failed good unrouted", "status=5xx": "failed", "status=404,200": "good unrouted",
			"worker=w2": "good", "context=/shop": "failed good", "path=/shop/c": "good", "client=192.0.2.0/24": "",
		} {
			if got := strings.Join(slices.Sorted(slices.Values(searchIDs(t, s, query))), " "); got != want {
				t.Errorf("%q finds %q, want %q", query, got, want)
			}
		}
	})

	t.Run("an invalid parameter is named", func(t *testing.T) {
		for target, want := range map[string]string{"?slower=2": "slower", "?replica=lb9": "replica", "/a%20b": "id"} {
			var body struct{ Field string }
			s.Call(t, "GET /api/v1/requests"+target, "").Decode(t, 400, &body)
			if body.Field != want {
				t.Errorf("%s: the invalid field is %q, want %q", target, body.Field, want)
			}
		}
	})

	t.Run("a report explains the routing without the secrets", func(t *testing.T) {
		report := reportOf(t, s, "good", 200)
		r := report.Request
		if report.Source != "memory" || r.Replica != "lb1" || r.Path != "/shop/cart" || r.Worker != "w2" || r.Status != 200 {
			t.Errorf("%+v from %s", r, report.Source)
		}
		wantNotes(t, report)
		if !strings.Contains(stepDetail(report, "session"), "w2") || stepDetail(report, "at")+stepDetail(report, "answer") != "" {
			t.Errorf("the routing is %+v", report.Routing)
		}
		if !slices.ContainsFunc(report.Events, func(h api.Happening) bool { return slices.Contains(h.Workers, "w2") }) {
			t.Errorf("the events lack the registration of w2: %+v", report.Events)
		}
		if body := s.Call(t, "GET /api/v1/requests/good", "").Body; strings.Contains(body, "SECRET") {
			t.Errorf("the report has a secret: %s", body)
		}
	})

	t.Run("a report uses the state of its request and names the worker that was selected", func(t *testing.T) {
		ids := []string{"new-1", "new-2"}
		for _, id := range ids {
			sendWithID(t, s, id, "/shop/")
		}
		s.Call(t, "POST /api/v1/contexts/hold", `{"context": "/shop"}`).Want(t, 200)
		for _, id := range ids {
			report := reportOf(t, s, id, 200)
			wantNotes(t, report)
			if !strings.Contains(stepDetail(report, "choose"), report.Request.Worker) {
				t.Errorf("%s was selected, but the routing is %+v", report.Request.Worker, report.Routing)
			}
		}
	})

	t.Run("a repeated ID finds the latest request", func(t *testing.T) {
		sendWithID(t, s, "twice", "/first")
		first := time.Now()
		testenv.Eventually(t, "the clock has advanced", func() bool { return time.Since(first) > time.Millisecond })
		sendWithID(t, s, "twice", "/second")
		report := reportOf(t, s, "twice", 200)
		wantNotes(t, report, "quorate requests --id twice")
		if report.Request.Path != "/second" {
			t.Errorf("found %+v", report.Request)
		}
	})

	t.Run("a running request is found", func(t *testing.T) {
		arrived, finish := make(chan struct{}), make(chan struct{})
		s.AddWorker(t, servertest.Worker{Name: "slow", Contexts: []string{"/slow"}, Handler: func(http.ResponseWriter, *http.Request) {
			close(arrived)
			<-finish
		}})
		completed := make(chan struct{})
		go func() {
			defer close(completed)
			s.Get(t, "/slow/", "X-Request-Id: running")
		}()
		defer func() {
			close(finish)
			<-completed
		}()
		select {
		case <-arrived:
		case <-completed:
			t.Fatal("the request did not reach the worker")
		}
		testenv.Eventually(t, "the request is listed", func() bool {
			return slices.Equal(searchIDs(t, s, "in_flight=true&worker=slow"), []string{"running"})
		})
		if r := reportOf(t, s, "running", 200).Request; r.Status != 0 || r.Waiting == "" {
			t.Errorf("found %+v", r)
		}
	})

	t.Run("the notes say where an unknown ID was looked for", func(t *testing.T) {
		wantNotes(t, reportOf(t, s, "unknown", 404), "incomplete or from a front-end proxy", "access_log.enabled")
		wantNotes(t, reportOf(t, s, generatedID, 404), "2016-07-30", "access_log.enabled")
	})
}

func TestReportHasTheEventsNearestToItsRequest(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, trustClients)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}})
	sendWithID(t, s, "early", "/shop/")
	for i := range 10 {
		s.Call(t, "POST /api/v1/workers/w1/hold", fmt.Sprintf(`{"reason": "near %d"}`, i)).Want(t, 200)
	}
	near := time.Now()
	testenv.Eventually(t, "the clock has advanced", func() bool { return time.Since(near) > time.Millisecond })
	s.Call(t, "POST /api/v1/workers/w1/hold", `{"reason": "farthest"}`).Want(t, 200)

	events := reportOf(t, s, "early", 200).Events
	if len(events) != 10 || slices.ContainsFunc(events, func(h api.Happening) bool { return strings.Contains(h.Detail, "farthest") }) {
		t.Errorf("the events are %+v, want the 10 nearest", events)
	}
}

// generatedID has the form of quorate's own request IDs.
const generatedID = "01ARZ3NDEKTSV4RRFFQ69G5FAV"

func TestRequestsAreFoundInTheAccessLog(t *testing.T) {
	t.Parallel()
	// The file has requests from before the start, which are not in memory.
	file := filepath.Join(t.TempDir(), "access.log")
	const line = `{"time":%q,"request_id":%q,"method":"GET","host":"localhost","path":"/shop/a;jsessionid=SECRET","status":200,"worker":"w1",%s}` + "\n"
	earlier := time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
	text := fmt.Sprintf(line, earlier, "sticky", `"attempts":1,"route_wanted":"w1"`) +
		fmt.Sprintf(line, earlier, "retried", `"attempts":2,"route_wanted":"SECRET"`) +
		fmt.Sprintf(line, earlier, "forgotten", `"attempts":1,"index":99999`) +
		`{"request_id":"damaged",` + "\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := servertest.Start(t, "access_log.enabled=true", "access_log.format=json", "access_log.output="+file, "access_log.sample=0.5")

	for id, c := range map[string]struct{ session, note string }{
		"sticky":    {session: "w1"},
		"retried":   {note: "only its last worker"},
		"forgotten": {note: "The routing cannot be explained"},
	} {
		report := reportOf(t, s, id, 200)
		r := report.Request
		if report.Source != "access log" || r.Replica != "lb1" || r.SessionRoute != c.session || strings.Contains(r.Path, "SECRET") {
			t.Errorf("%s: %+v from %s", id, r, report.Source)
		}
		if len(report.Events) > 0 || !strings.Contains(strings.Join(report.Notes, "\n"), c.note) {
			t.Errorf("%s: the events are %+v, and the notes %q", id, report.Events, report.Notes)
		}
	}
	wantNotes(t, reportOf(t, s, "unknown", 404), "front-end proxy", "access_log.sample")
	wantNotes(t, reportOf(t, s, "damaged", 404), "front-end proxy", "could not be searched")
}

func TestAccessLogInAnotherFormatIsNotSearched(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "access.log")
	s := servertest.Start(t, "access_log.enabled=true", "access_log.format=common", "access_log.output="+file)
	wantNotes(t, reportOf(t, s, "unknown", 404), "front-end proxy", "search "+file+" for the ID")
	wantNotes(t, reportOf(t, s, generatedID, 404), "2016-07-30", "/Jul/2016:")
}

func TestReportNamesTheTimeoutSetting(t *testing.T) {
	t.Parallel()
	for want, settings := range map[string][]string{
		"upstream.response_timeout, which is 100ms":        {"upstream.response_timeout=100ms"},
		"upstream.response_timeout_default, which is 1s":   {"upstream.response_timeout_default=1s"},
		"upstream.max_request_time, which is 500ms":        {"upstream.max_request_time=500ms"},
		"shared.rules[0].response_timeout, which is 100ms": {"upstream.response_timeout=1h", "shared.rules[0].path_prefix=/slow", "shared.rules[0].response_timeout=100ms"},
	} {
		t.Run(want, func(t *testing.T) {
			s := servertest.Start(t, append(settings, trustClients)...)
			s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/slow"}, Handler: func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow/report" {
					<-r.Context().Done()
				}
			}})
			sendWithID(t, s, "late", "/slow/report")
			report := reportOf(t, s, "late", http.StatusOK)
			if report.Request.Status != http.StatusGatewayTimeout || !slices.Contains(report.Notes, "The timeout is set by "+want) {
				t.Errorf("status %d, notes %q", report.Request.Status, report.Notes)
			}
		})
	}
}
