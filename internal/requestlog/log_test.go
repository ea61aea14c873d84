package requestlog

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

var epoch = time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)

// numbered returns a request that starts n milliseconds after the epoch.
func numbered(n int, path string, status int) *Request {
	return &Request{ID: strconv.Itoa(n), Time: epoch.Add(time.Duration(n) * time.Millisecond), Method: "GET", Client: "10.0.0.7", Path: path, Status: status,
		Kind: outcome.OfStatus(status), Duration: 1000, Context: "/shop", Worker: "w1"}
}

func mustParse(t *testing.T, text string, now time.Time) *Query {
	t.Helper()
	v, _ := url.ParseQuery(text)
	q, err := ParseQuery(v, "lb1", now)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func idsOf(res Result) (ids string) {
	for _, r := range res.Requests {
		ids += r.ID
	}
	return ids
}

func TestUnusualRequestsOutlastSuccessfulOnes(t *testing.T) {
	var l Log
	slow, retried := numbered(3, "/", 200), numbered(4, "/", 200)
	slow.Duration, retried.Attempts = slowDuration, []Attempt{{Worker: "w2", Error: "connection refused"}, {Worker: "w1", Status: 200}}
	for _, r := range []*Request{numbered(0, "/", 200), numbered(1, "/", 504), numbered(2, "/gr%C3%B6%C3%9Fe", 404), slow, retried} {
		l.Add(r)
	}
	for i := range 10 * ringSize {
		l.Add(numbered(2000+i, "/a", 200))
	}
	for query, want := range map[string]string{
		"id=0": "", "status=5xx": "1", "status=404,504": "21", "slower=1s": "3", "worker=w2": "4", "until=2026-11-24T21:00:00.002Z": "21",
		"status=4xx&client=10.0.0.0/8": "2", "status=4xx&client=10.0.0.8": "", "status=4xx&context=/shop/": "2", "status=4xx&context=/api": "",
		"status=4xx&path=/a": "", "path=/grö": "2", "path=/grö?q": "2", "status=4xx&replica=lb2": "", "status=4xx&since=1s": "", "limit=1": "21999",
	} {
		if got := idsOf(l.Search(mustParse(t, query, epoch.Add(time.Minute)))); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	if !l.Search(mustParse(t, "status=5xx", epoch)).CompleteSince.IsZero() || l.Search(mustParse(t, "", epoch)).CompleteSince.IsZero() {
		t.Error("only the successful requests are incomplete")
	}
}

func TestEvictedMaintenanceResponsesMakeASearchIncomplete(t *testing.T) {
	var l Log
	for i := range ringSize + 1 {
		r := numbered(i, "/", 503)
		r.Kind = outcome.Maintenance
		l.Add(r)
	}
	if l.Search(mustParse(t, "status=503", epoch)).CompleteSince.IsZero() {
		t.Error("the result claims to be complete")
	}
}

func TestMemoryIsBounded(t *testing.T) {
	const documented = 17 << 20
	paths := 10_000_000
	if testing.Short() || testenv.Race {
		paths = 200_000
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, l, long := heap(), new(Log), strings.Repeat("x", 8<<10)
	for i := range paths {
		r := numbered(i, "/shop/"+strconv.Itoa(i), 200)
		if i%1000 < 100 && i >= paths-100_000 { // fills the other rings with the largest records
			r.Status, r.Duration, r.Path, r.Error = []int{502, 404, 200}[i%3], Seconds(i%3/2)*slowDuration, "/"+long, long
			r.Attempts = slices.Repeat([]Attempt{{}}, 10)
			for k := range r.Attempts {
				if i%3 == 0 || k == 9 {
					r.Attempts[k].Error = long
				}
			}
		}
		l.Add(r)
	}
	used := heap() - before
	if t.Logf("figure: %d distinct paths take %.1f MiB", paths, float64(used)/(1<<20)); used > documented {
		t.Errorf("the log takes %d bytes, want at most %d", used, documented)
	}
	runtime.KeepAlive(l)
}

// Failed requests are kept longer, which must not make their share look larger.
func TestTopEstimatesWithoutBias(t *testing.T) {
	var l Log
	for i := range 1_000_000 {
		path, status := []string{"/a", "/a", "/a", "/b"}[i%4], 200
		if i%1000 == 3 {
			status = 500
		}
		l.Add(numbered(i, path, status))
	}
	q := mustParse(t, "top=count", epoch)
	res := Merge(q, "", []Result{l.Search(q), l.Search(q)})
	near := func(got, want float64) bool { return math.Abs(got/want-1) < 0.25 } // more than five standard deviations
	if p := res.Paths; len(p) != 2 || !res.Estimated || !near(float64(p[0].Count), 300_000) || !near(float64(p[1].Errors)/float64(p[1].Count), 0.004) {
		t.Errorf("got %+v", res)
	}
}

func TestFollowingNeitherRepeatsNorSkips(t *testing.T) {
	var l Log
	after, seen := "start", map[string]int{}
	for poll := range 12 {
		for i := 0; i < 100 && poll < 10; i++ {
			l.Add(numbered(200*poll+i, "/", 200+i%2*300))
		}
		q := mustParse(t, "limit=1000&after="+url.QueryEscape(after), epoch.Add(time.Duration(poll+1)*200*time.Millisecond))
		var parts []Result
		if poll != 5 { // the replica does not respond once
			parts = append(parts, l.Search(q).From("lb1", q))
		}
		res := Merge(q, after, parts)
		for _, r := range res.Requests {
			seen[r.ID]++
		}
		after = res.Next
	}
	if most := slices.Max(slices.Collect(maps.Values(seen))); len(seen) != 1000 || most != 1 {
		t.Errorf("saw %d of 1000 requests, one of them %d times", len(seen), most)
	}
}

func TestInvalidQueries(t *testing.T) {
	for _, text := range []string{"status=5x", "status=50xx", "status=0xx", "status=99", "status=500,", "context=shop", "path=a", "path=?a", "client=host", "slower=2", "slower=-1s",
		"since=noon", "until=5m&since=1m", "top=size", "limit=0", "limit=1001", "in_flight=maybe", "after=lb1%3Dnow", "in_flight=true&top=time", "top=time&after=start"} {
		v, _ := url.ParseQuery(text)
		_, err := ParseQuery(v, "lb1", epoch)
		if wrong, ok := errors.AsType[*ParameterError](err); !ok || !strings.HasPrefix(text, wrong.Name+"=") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestSafePath(t *testing.T) {
	for target, want := range map[string]string{
		"/a/b": "/a/b", "/a?SECRET": "/a", "/a;x?SECRET/b": "/a", "/a;jsessionid=SECRET/b;x=SECRET": "/a/b", "/a%3Bjsessionid=SECRET/b": "/a/b", "/a%20b%3": "/a%20b%3", "/a#SECRET/b": "/a",
		"http://user:SECRET@host/a": "/a", "http://user:SECRET@host": "", "SECRET:443": "", "*": "*", "/0123456789abcdef": "/0123456789ab…", "/0123456789aäöü;x": "/0123456789a…",
	} {
		if got := string(AppendSafePath(nil, target, 16)); got != want {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}

func FuzzSafe(f *testing.F) {
	f.Add("/a;b/c?d", "user:secret@host", "status=5xx&client=::1&top=time")
	f.Add("/"+strings.Repeat("a;b/", 200), strings.Repeat("ü", 100), "after=lb1%3D")
	f.Fuzz(func(t *testing.T, target, text, query string) {
		r := (&Request{ID: text, Client: text, Method: text, Host: text, Path: target, Error: text}).Safe()
		if len(r.ID+r.Client+r.Method+r.Host+r.Path) > maxText || len(r.Error) > maxError || strings.ContainsAny(r.Path, ";?#") || strings.Contains(r.Host, "@") {
			t.Errorf("got %+v", r)
		}
		v, _ := url.ParseQuery(query)
		if q, err := ParseQuery(v, "lb1", epoch); err == nil {
			q.Matches(&r)
		}
	})
}

func TestFindInAccessLog(t *testing.T) {
	file := filepath.Join(t.TempDir(), "access.log")
	base := time.Now().Add(-time.Hour).UTC()
	idOf := func(second int) string {
		return ulid.MustNew(ulid.Timestamp(base.Add(time.Duration(second)*time.Second)), nil).String()
	}
	write := func(name string, from, to int) {
		var b bytes.Buffer
		line := func(start, took int, id string) {
			fmt.Fprintf(&b, `{"time":%q,"path":"/a;jsessionid=SECRET","query":"SECRET","status":504,"duration":%d,"worker":"w1","attempts":1,"request_id":%q}`+"\n",
				base.Add(time.Duration(start)*time.Second).Format(time.RFC3339Nano), took, id)
		}
		for second := from; second < to; second++ {
			if second%100 != 0 {
				line(second, 0, idOf(second))
			} else if second >= 300 {
				line(second-300, 300, idOf(second-300)) // a request that took five minutes
			}
			for range 20 {
				line(0, second, "old") // long streams must not mislead the binary search
			}
			b.WriteString("not JSON\n")
		}
		if err := os.WriteFile(name, b.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(file+".1", 0, 1000)
	write(file, 1000, 2000)
	source := Source{AccessLog: file, State: fsm.New()}
	if r, err := source.FindInAccessLog(t.Context(), "old"); r == nil || r.Duration < 1000*Seconds(time.Second) {
		t.Errorf("an ID without a time must be found in the newest file first: %+v, %v", r, err)
	}
	for _, id := range []string{idOf(0), idOf(1), idOf(555), idOf(900), idOf(1001), idOf(1500), idOf(1999), "old"} {
		if r, err := source.FindInAccessLog(t.Context(), strings.ToLower(id)); r == nil || r.ID != id || r.Worker != "w1" || r.Path != "/a" {
			t.Errorf("%s: got %+v, %v", id, r, err)
		}
	}
	for _, id := range []string{idOf(-5), idOf(1900), idOf(5000), "ol"} {
		if r, err := source.FindInAccessLog(t.Context(), id); r != nil || err != nil {
			t.Errorf("%s: got %+v, %v", id, r, err)
		}
	}
}

func TestSearchByOutcome(t *testing.T) {
	var l Log
	for i, kind := range []outcome.Kind{outcome.Served, outcome.Incomplete, outcome.Maintenance, outcome.Abandoned} {
		r := numbered(i, "/", 200)
		r.Kind = kind
		l.Add(r)
	}
	for filter, want := range map[string]string{"failed": "31", "Maintenance, incomplete": "21"} {
		q := mustParse(t, "outcome="+filter, epoch)
		if got := Merge(q, "", []Result{l.Search(q)}); idsOf(got) != want {
			t.Errorf("%s: got %+v, want the requests %s", filter, got, want)
		}
	}
	if _, err := ParseQuery(url.Values{"outcome": {"failed,broken"}}, "lb1", epoch); err == nil || !strings.Contains(err.Error(), "incomplete") {
		t.Errorf("got %v, want a list of the outcomes", err)
	}
}

func TestOutcomeDecidesClassAndCause(t *testing.T) {
	reset := Attempt{Worker: "w1", Error: "reset"}
	missing := Attempt{Worker: "w1", Status: 404}
	for _, c := range []struct {
		request Request
		class   class
		cause   string
	}{
		{Request{Status: 499, Kind: outcome.Abandoned}, slow, "the client disconnected before the response"},
		{Request{Status: 404, Kind: outcome.Vanished}, failed, outcome.Vanished.Meaning()},
		{Request{Status: 500, Kind: outcome.WorkerError}, failed, "the worker's own response"},
		{Request{Status: 503, Kind: outcome.Maintenance, ClosedBy: "quorate"}, refused, ""},
		{Request{Status: 200, Kind: outcome.Served, Attempts: []Attempt{{}, {}}}, succeeded, ""},
		{Request{Status: 200, Kind: outcome.Served, Attempts: []Attempt{reset, {}}}, failed, "retried after " + reset.Target() + " failed: reset"},
		{Request{Status: 200, Kind: outcome.Served, Worker: "w2", Attempts: []Attempt{missing, {}}}, succeeded, "w2 supplied a file that w1 lacks"},
		{Request{Status: 404, Kind: outcome.ClientError, Context: "/", Attempts: []Attempt{missing, missing}}, refused, "no other worker supplied the file"},
		{Request{Status: 404, Kind: outcome.ClientError, Context: "/", Attempts: []Attempt{missing}}, refused, ""},
	} {
		if class, cause := classOf(&c.request), c.request.Cause(); class != c.class || cause != c.cause {
			t.Errorf("%+v: class %d, cause %q", c, class, cause)
		}
	}
}

func TestCacheResultIncludesItsReason(t *testing.T) {
	for want, r := range map[string]Request{
		"":              {},
		"hit":           {Cache: "hit"},
		"stale: outage": {Cache: "stale", CacheReason: "outage"},
	} {
		if r.CacheResult() != want {
			t.Errorf("got %q, want %q", r.CacheResult(), want)
		}
	}
}
