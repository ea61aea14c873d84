package requestlog

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

var searchStart = time.Date(2026, 11, 24, 12, 0, 0, 0, time.UTC)

// lineAt returns the access log's line for a request with the ID rN that starts N seconds after searchStart.
// The members of more come first, and thus replace those of an ordinary request.
func lineAt(second int, more string) string {
	at := searchStart.Add(time.Duration(second) * time.Second).Format("2006-01-02T15:04:05.000000Z")
	return fmt.Sprintf(`{"time":%q%s,"listener":"0.0.0.0:8080","client":"10.0.0.7","host":"shop.example","method":"GET","path":"/shop/cart",`+
		`"query":"id=1","protocol":"HTTP/1.1","status":200,"bytes_in":0,"bytes_out":14512,"duration":0.038120,"connect_duration":0.000310,`+
		`"response_duration":0.036002,"balancer":"mycluster","context":"/shop","worker":"w1","route_changed":false,"attempts":1,`+
		`"index":8412,"request_id":"r%d"}`+"\n", at, more, second)
}

// writeLog writes the lines of the seconds from first to last. The unusual ones have further members.
func writeLog(t testing.TB, file string, first, last int, unusual map[int]string) {
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := bufio.NewWriter(f)
	for second := first; second <= last; second++ {
		w.WriteString(lineAt(second, unusual[second]))
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, time.Time{}, searchStart.Add(time.Duration(last)*time.Second)); err != nil {
		t.Fatal(err)
	}
}

// newSource returns a replica that has started at a second, with an empty memory and the name of an access log.
func newSource(t testing.TB, started int) (Source, *Log) {
	memory := new(Log)
	return Source{Replica: "lb1", Started: searchStart.Add(time.Duration(started) * time.Second), Memory: memory.Search,
		State: fsm.New(), AccessLog: filepath.Join(t.TempDir(), "access.log"), HasUsers: true}, memory
}

// search returns the IDs and the notes of a result. Durations in the query count back from second 20,000.
func search(t *testing.T, s Source, query string) (ids, notes string) {
	t.Helper()
	q := mustParse(t, query, searchStart.Add(20_000*time.Second))
	res := Merge(q, "", []Result{s.Search(t.Context(), q)})
	var list []string
	for _, r := range res.Requests {
		list = append(list, r.ID)
	}
	return strings.Join(list, " "), strings.Join(res.Notes(time.UTC), "\n")
}

func TestSearchReadsTheAccessLogAndItsRotatedFiles(t *testing.T) {
	s, _ := newSource(t, 20_000)
	const slow = `,"duration":2.5`
	writeLog(t, s.AccessLog+".1", 0, 9_999, map[int]string{0: slow, 5_000: `,"user":"Ann \"A\""`, 9_000: `,"path":"/a;jsessionid=secret"`})
	writeLog(t, s.AccessLog, 10_000, 19_999, map[int]string{10_000: slow, 15_000: slow, 16_000: `,"status":504,"closed_by":"quorate"`, 17_000: `,"status":500`})
	for _, c := range []struct{ query, ids, notes string }{
		{"slower=2s", "r15000 r10000 r0", ""},
		{"slower=2s&since=24h", "r15000 r10000 r0", "Searched only back to 2026-11-24 12:00:02 UTC on lb1: " + logStarts},
		{"slower=2s&since=3h", "r15000 r10000", ""},
		{"slower=2s&since=3h&until=2h", "r10000", ""},
		{"slower=2s&since=3h&limit=1", "r15000", "Searched only back to 2026-11-24 16:10:02 UTC on lb1: " + limitReached},
		{"user=ann+%22a%22", "r5000", ""},
		{"outcome=failed", "r17000 r16000", ""},
		{"outcome=worker_error", "r17000", ""},
		{"context=shop.example/shop&status=504", "r16000", ""},
		{"path=/a", "r9000", ""},
		{"path=/a%3Bjsessionid=s&since=5h", "", ""},
		{"replica=lb2&since=24h", "", ""},
	} {
		if ids, notes := search(t, s, c.query); ids != c.ids || notes != c.notes {
			t.Errorf("%s: got %q with %q, want %q with %q", c.query, ids, notes, c.ids, c.notes)
		}
	}
}

func TestBackwardsEveryLineIsReadOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "access.log")
	writeLog(t, file, 0, 9_999, map[int]string{4_000: `,"referer":"` + strings.Repeat("x", 2*chunkSize) + `"`})
	var line accessLine
	next := 9_999
	err := readBackwards(t.Context(), file, searchStart.Add(time.Hour*24), func(text []byte) bool {
		if !line.parse(text) {
			return true
		}
		if next == 4_000 { // it is too long
			next--
		}
		next--
		return line.value(`"request_id":`) == fmt.Sprint("r", next+1)
	})
	if err != nil || next != -1 {
		t.Errorf("stopped before line %d: %v", next, err)
	}
}

func TestRequestInMemoryAndInTheLogIsListedOnce(t *testing.T) {
	s, memory := newSource(t, 2)
	writeLog(t, s.AccessLog, 0, 3, nil)
	memory.Add(&Request{ID: "r2", Time: searchStart.Add(2*time.Second + 400), Status: 200})
	if ids, _ := search(t, s, ""); ids != "r3 r2 r1 r0" { // the old process has served r3
		t.Errorf("got %s", ids)
	}
}

func TestCountIsALowerBoundIfTheLimitEndsTheSearch(t *testing.T) {
	s, _ := newSource(t, 20)
	writeLog(t, s.AccessLog, 1, 17, nil)
	for query, want := range map[string]bool{"limit=5": true, "limit=18": false} {
		q := mustParse(t, query, searchStart)
		if res := Merge(q, "", []Result{s.Search(t.Context(), q)}); res.Uncounted != want {
			t.Errorf("%s: %d matches, and Uncounted is %t", query, res.Matched, res.Uncounted)
		}
	}
}

func TestOwnResponseInTheLogBelongsToTheContextOfItsPath(t *testing.T) {
	s, _ := newSource(t, 20)
	s.State, _ = fsm.Preview(s.State, fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: "h", Port: 80}})
	s.State, _ = fsm.Preview(s.State, fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop/api"}})
	const own = `,"context":"","worker":"","status":%d,"path":%q`
	writeLog(t, s.AccessLog, 0, 4, map[int]string{
		1: fmt.Sprintf(own, 503, "/shop/cart"),
		2: fmt.Sprintf(own, 503, "/shopping"),
		3: fmt.Sprintf(own, 503, "/shop/api/x"),
		4: fmt.Sprintf(own, 404, "/shop/cart"),
	})
	for query, want := range map[string]string{"context=/shop": "r1 r0", "context=shop.example/shop/api": "r3"} {
		if ids, _ := search(t, s, query); ids != want {
			t.Errorf("%s: got %q, want %q", query, ids, want)
		}
	}
}

func TestSearchSaysWhyItHasEnded(t *testing.T) {
	const started = "Searched only back to 2026-11-24 12:00:00 UTC on lb1: "
	unreadable, _ := newSource(t, 0)
	withoutLog, withoutUsers := unreadable, unreadable
	withoutLog.AccessLog = ""
	withoutUsers.HasUsers = false
	for _, c := range []struct {
		source      Source
		query, want string
	}{
		{withoutLog, "since=24h", started + "the memory has no earlier requests"},
		{withoutLog, "", started + "the memory has no earlier requests"},
		{withoutLog, "user=ann", "Not searched on lb1: only the access log has user names"},
		{withoutUsers, "user=ann", "Not searched on lb1: only the access log has user names"},
		{unreadable, "since=24h", started + "the access log cannot be read"},
		{unreadable, "since=24h&top=time", started + "a ranking"},
	} {
		if _, notes := search(t, c.source, c.query); !strings.HasPrefix(notes, c.want) {
			t.Errorf("%s: got %q, want %q", c.query, notes, c.want)
		}
	}
	if _, notes := search(t, withoutLog, "since=1h"); notes != "" {
		t.Errorf("the memory covers the period: %s", notes)
	}
}

func TestUntilFindsARequestThatEndedLater(t *testing.T) {
	s, _ := newSource(t, 20_000)
	lines := make([]string, 20_000)
	for second := range lines {
		lines[second] = strings.Repeat(lineAt(second, ""), 10)
	}
	lines[15_100] = lineAt(15_000, `,"duration":100`)
	if err := os.WriteFile(s.AccessLog, []byte(strings.Join(lines[14_000:], "")), 0o600); err != nil {
		t.Fatal(err)
	}
	if ids, _ := search(t, s, "slower=2s&until=4999s"); ids != "r15000" {
		t.Errorf("got %q", ids)
	}
}

func TestSearchEndsWithItsContext(t *testing.T) {
	s, memory := newSource(t, 100)
	writeLog(t, s.AccessLog, 0, 99, nil)
	ctx, cancel := context.WithCancel(t.Context())
	s.Memory = func(q *Query) Result {
		if q.Limit > MaxLimit { // the search of the log has begun
			cancel()
		}
		return memory.Search(q)
	}
	res := s.Search(ctx, mustParse(t, "", searchStart))
	if len(res.Limits) != 1 || res.Limits[0].Reason != timeUsedUp+". To continue, use --until 2026-11-24T12:01:40Z" || !res.CompleteSince.Equal(s.Started) {
		t.Errorf("got %+v", res)
	}
}

func TestRequestFromTheLogHasNoSecrets(t *testing.T) {
	s, _ := newSource(t, 100)
	writeLog(t, s.AccessLog, 0, 0, map[int]string{0: `,"user":"secret","query":"secret","path":"/a;secret","route_wanted":"secret","host":"secret@a"`})
	text, err := json.Marshal(s.Search(t.Context(), mustParse(t, "user=secret", searchStart)))
	if err != nil || strings.Contains(string(text), "secret") || !strings.Contains(string(text), `"r0"`) {
		t.Errorf("%s, %v", text, err)
	}
}

// FuzzAccessLine compares the parser with encoding/json.
func FuzzAccessLine(f *testing.F) {
	f.Add(`/a"b\,"status":1}`)
	f.Add("\u202e\x00é")
	f.Fuzz(func(t *testing.T, path string) {
		var l accessLine
		if l.parse([]byte(`{"time":"2026-11-24T12:00:00Z",` + path + "}")) {
			l.record(fsm.New())
		}
		quoted, _ := json.Marshal(path)
		var want string
		if err := json.Unmarshal(quoted, &want); err != nil {
			t.Fatal(err)
		}
		if !l.parse([]byte(lineAt(1, `,"path":`+string(quoted)+`,"error":"e"`))) || l.value(`"path":`) != want || l.Status != 200 || l.value(`"error":`) != "e" {
			t.Errorf("got %+v", l)
		}
	})
}

func BenchmarkSearchOfTheAccessLog(b *testing.B) {
	s, _ := newSource(b, 100_000)
	writeLog(b, s.AccessLog, 0, 99_999, map[int]string{0: `,"status":504`})
	b.SetBytes(100_000 * int64(len(lineAt(50_000, ""))))
	for b.Loop() {
		if res := s.Search(b.Context(), &Query{Limit: 50, statuses: [][2]int{{504, 504}}}); res.Matched != 1 {
			b.Fatal(res)
		}
	}
}
