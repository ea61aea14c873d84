package console

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/apitest"
)

// testConsole is an admin port that serves the console.
type testConsole struct{ URL string }

// startConsole serves the console to a client with the admin role.
func startConsole(t *testing.T, change func(*Config)) testConsole {
	t.Helper()
	c := Config{
		Replica:         "lb1",
		Version:         "test",
		Log:             slog.New(slog.DiscardHandler),
		HeadlineParts:   func(*api.Status) (string, string) { return "Healthy", "3 of 3 voters." },
		MayStop:         func(*api.Status, *api.Replica) (bool, string) { return true, "the others keep the quorum" },
		Registering:     func() Registering { return Registering{Host: "10.0.0.11"} },
		Status:          func() api.Status { return sampleStatus() },
		Workers:         func() api.Workers { return api.Workers{} },
		WorkersAt:       func(string) (api.Workers, error) { return api.Workers{}, nil },
		Moment:          func(at string) (api.Moment, error) { return api.Moment{At: at}, nil },
		Counters:        noCounters,
		Requests:        noRequests,
		UnservedWithout: nothingUnserved,
		History:         func(api.HistoryQuery) (api.History, error) { return api.History{}, nil },
	}
	c.Traffic = func(context.Context) api.TrafficHistory { return api.TrafficHistory{} }
	c.SettingsHistory = func(int, bool, fsm.Disclosure) api.SettingsHistory { return api.SettingsHistory{} }
	if change != nil {
		change(&c)
	}
	return testConsole{startAdmin(t, admin.Config{Console: New(c).Pages()})}
}

func emptyHeadline(*api.Status) (state, rest string) { return "", "" }

func noCounters(context.Context, counters.Query) []counters.Replica { return nil }

func noRequests(context.Context, url.Values) (requestlog.Result, error) {
	return requestlog.Result{}, nil
}

func nothingUnserved(_, _, _ string, _ ...string) []string { return nil }

// startAdmin runs an admin port on loopback until the test ends, and returns its URL.
func startAdmin(t *testing.T, c admin.Config) string {
	t.Helper()
	c.Address, c.Allowed = "127.0.0.1:0", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	c.NotReady = func() []string { return nil }
	c.Control = cmp.Or(c.Control, apitest.NewEmptyCluster().Control())
	s, err := admin.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return "http://" + s.Addr().String()
}

// sampleStatus returns the status of three replicas with four workers. One replica's name contains
// markup.
func sampleStatus() api.Status {
	replica := func(id, name, role string) api.Replica {
		return api.Replica{ID: id, Name: name, Role: role, Voter: true, Reachable: true, Ready: true, AppliedIndex: 40, Version: "1.0",
			Addresses: api.Addresses{Traffic: []string{"10.0.0.1" + id + ":8080"}, MCMP: []string{"0.0.0.0:6666"}, Admin: "127.0.0.1:7302", Cluster: "10.0.0.1" + id + ":7300"}}
	}
	s := api.Status{
		Cluster:  api.Cluster{ID: "c", Leader: "lb1", Healthy: true},
		Replicas: []api.Replica{replica("1", "lb1", "leader"), replica("2", `lb2"<b>`, "follower"), replica("3", "lb3", "follower")},
		Workers:  api.WorkerSums{Total: 4, Usable: 3, Applications: 2},
	}
	s.Replica = api.Self{ID: "1", Name: "lb1", AppliedIndex: 40, Addresses: s.Replicas[0].Addresses}
	return s
}

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// assertPageContains fails the test unless the page contains all texts.
func assertPageContains(t *testing.T, url string, texts ...string) {
	t.Helper()
	code, body := get(t, url)
	if code != 200 {
		t.Errorf("%s: %d", url, code)
	}
	for _, text := range texts {
		if !strings.Contains(body, text) {
			t.Errorf("%s: no %q in\n%s", url, text, body)
		}
	}
}

func TestNamesAreEscaped(t *testing.T) {
	assertPageContains(t, startConsole(t, nil).URL+"/", "<bdi>lb2&#34;&lt;b&gt;</bdi>")
}

// A page that cannot be rendered shows the error, on every request.
func TestFailedPageShowsError(t *testing.T) {
	url := startConsole(t, func(c *Config) {
		c.StatusAt = func(string) (api.Status, error) {
			return api.Status{}, api.InvalidRequestError{Field: "at", Err: io.ErrUnexpectedEOF}
		}
	}).URL
	for range 2 {
		if code, body := get(t, url+"/?at=nonsense"); code != 400 || !strings.Contains(body, "unexpected EOF") || !strings.Contains(body, "</html>") {
			t.Errorf("%d\n%s", code, body)
		}
	}
}

// A page for a time before the history starts links to the earliest available time.
func TestTooEarlyTimeLinksToHistoryStart(t *testing.T) {
	url := startConsole(t, func(c *Config) {
		c.StatusAt = func(string) (api.Status, error) {
			return api.Status{}, &archive.TooEarlyError{Asked: "index 12", Earliest: "20"}
		}
	}).URL
	if _, body := get(t, url+"/?at=12"); !strings.Contains(body, `starts at 20 <a href="/?at=20">Go to the earliest available time</a>`) {
		t.Error(body)
	}
}

// The link to a peer depends on the address on which its admin port listens.
func TestPeerLinksDependOnAdminAddress(t *testing.T) {
	r, err := http.NewRequest("GET", "/workers?q=a&b", nil)
	if err != nil {
		t.Fatal(err)
	}
	q := &request{Request: r}
	for what, c := range map[string]struct {
		admin, cluster string // addresses of lb2
		want           peerLink
	}{
		"on loopback of another machine": {"127.0.0.1:7302", "10.0.0.12:7300", peerLink{URL: "http://127.0.0.1:17302/workers?q=a&b", Tunnel: "ssh -L 17302:127.0.0.1:7302 10.0.0.12"}},
		"on loopback of this machine":    {"127.0.0.1:7402", "10.0.0.11:7300", peerLink{URL: "http://127.0.0.1:7402/workers?q=a&b"}},
		"on all addresses":               {"[::]:7302", "10.0.0.12:7300", peerLink{URL: "http://10.0.0.12:7302/workers?q=a&b"}},
		"on one address":                 {"10.9.0.12:7302", "10.0.0.12:7300", peerLink{URL: "http://10.9.0.12:7302/workers?q=a&b"}},
	} {
		s := sampleStatus()
		s.Replicas = s.Replicas[:2]
		s.Replicas[1].Name, s.Replicas[1].Addresses = "lb2", api.Addresses{Admin: c.admin, Cluster: c.cluster}
		c.want.id, c.want.Name = "2", "lb2"
		if got := q.peerLinks(&s); len(got) != 1 || got[0] != c.want {
			t.Errorf("%s: %+v, want %+v", what, got, c.want)
		}
		s.Replicas[1].Reachable = false
		if got := q.peerLinks(&s); len(got) != 0 {
			t.Errorf("%s, and it does not answer: %+v", what, got)
		}
	}
}

var noon = time.Date(2026, 11, 24, 12, 0, 0, 0, time.UTC)

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

// requestFor returns an administrator's request to a console whose status and workers never change.
func requestFor(target string, s api.Status, list api.Workers) *request {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	return &request{Request: r, Role: "admin", At: r.URL.Query().Get("at"), Console: &Console{
		HeadlineParts:   func(*api.Status) (string, string) { return "Healthy", "" },
		Registering:     func() Registering { return Registering{} },
		Status:          func() api.Status { return s },
		StatusAt:        func(string) (api.Status, error) { return s, nil },
		Workers:         func() api.Workers { return list },
		WorkersAt:       func(string) (api.Workers, error) { return list, nil },
		Counters:        noCounters,
		Requests:        noRequests,
		UnservedWithout: nothingUnserved,
		Traffic:         func(context.Context) api.TrafficHistory { return api.TrafficHistory{} }}}
}

// mustLoad returns the data of a page.
func mustLoad[T any](t *testing.T, q *request, load func(*request) (any, error)) T {
	t.Helper()
	body, err := load(q)
	if err != nil {
		t.Fatal(err)
	}
	return body.(T)
}
