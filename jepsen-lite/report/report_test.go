package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/html"
)

var began = time.Date(2026, 12, 23, 23, 59, 50, 0, time.UTC) // the run crosses midnight

// operation returns an operation that starts at the given offset from the start of the run.
func operation(kind history.Kind, at, lasts time.Duration, who, what, via string, outcome history.Outcome) history.Operation {
	return history.Operation{Kind: kind, Who: who, What: what, Via: via, Began: began.Add(at), Ended: began.Add(at + lasts), Outcome: outcome}
}

// sampleRun returns a 20 s run with two replicas. lb1 is the leader until it is killed after 8 s. A
// worker disables an application, but a request still reaches it.
func sampleRun() *check.Run {
	r := &check.Run{
		About:  history.About{Seed: 7, For: 20 * time.Second, Replicas: 2, Faults: []string{"kill-leader"}, Began: began, Repeat: "go run ./jepsen-lite run --seed 7", Version: "quorate v1"},
		Copies: []check.Copy{{Replica: "lb1"}, {Replica: "lb2"}},
		Operations: []history.Operation{
			operation(history.Leader, 0, 8*time.Second, "lb1", "", "", ""),
			operation(history.Leader, 8*time.Second, time.Second, "", "", "", ""),
			operation(history.Fault, 8*time.Second, 2*time.Second, "lb1", "kill-leader", "", history.OK),
			operation(history.Down, 8*time.Second, 2*time.Second, "lb1", "", "", ""),
			operation(history.Leader, 9*time.Second, 11*time.Second, "lb2", "", "", ""),
			operation(history.Message, 12*time.Second, 10*time.Millisecond, "app1", "STOP /shop", "lb2", history.OK),
			operation(history.Message, 13*time.Second, 10*time.Millisecond, "app2", "STOP /news", "lb2", history.OK),
			operation(history.Request, 14*time.Second, 30*time.Millisecond, "user1", "GET /shop/cart?n=1", "lb2", history.OK),
		},
	}
	for i := range 10 {
		r.Operations = append(r.Operations, operation(history.Request, time.Duration(i)*time.Second+time.Millisecond, 5*time.Millisecond, "user2", "GET /shop/", "lb1", history.OK))
	}
	for i, what := range []string{"ENABLE /shop", "STOP /shop", "STOP /news"} {
		e := check.Entry{Index: uint64(20 + i), Time: began.Add(time.Duration(11+i)*time.Second + 5*time.Millisecond).UnixMilli(), Commands: make([]check.Command, 1)}
		e.Commands[0].Who, e.Commands[0].What = "app1", what
		r.Log = append(r.Log, e)
	}
	r.Copies[1].Entries = r.Log
	return r
}

const finding = "user1 GET /shop/cart?n=1 through lb2 at 00:00:04.000 reached app1, which must not receive requests for /shop since entry 21: STOP /shop"

func violatedVerdicts(findings ...string) []check.Verdict {
	return []check.Verdict{{Check: "messages", Result: check.Held, Looked: "7 messages"},
		{Check: "stopped", Result: check.Violated, Looked: "11 requests", Findings: findings}}
}

func TestTimelineSummarizesRun(t *testing.T) {
	r := sampleRun()
	for i := range r.Operations {
		if o := &r.Operations[i]; o.Who == "user2" && o.Began.After(began.Add(8*time.Second)) {
			o.Outcome = history.Unknown
		}
	}
	p := Of(r, violatedVerdicts())
	if want := (Counts{Messages: 2, Requests: 9, Faults: 1, Kinds: 1}); p.Counts != want {
		t.Errorf("counts %+v, want %+v: two requests went to a replica that was down", p.Counts, want)
	}
	l := p.Line
	if l.Step != time.Second || l.stepCount() != 21 || l.Requests.OK[3] != 1 || l.Requests.Excused[8] != 1 || l.Requests.Median[14] != 30*time.Millisecond {
		t.Errorf("steps of %s: %+v", l.Step, l.Requests)
	}
	if len(l.Replicas) != 2 {
		t.Errorf("replicas %+v, want lb1 and lb2", l.Replicas)
	}
	for at, want := range map[int]string{3: "lb1", 8: "", 15: "lb2"} {
		from := time.Duration(at) * time.Second
		if _, leader := l.during(Span{from, from + time.Second}); leader != want {
			t.Errorf("second %d: %q leads, want %q", at, leader, want)
		}
	}
	if said := p.describeSteps()[8]; !strings.Contains(said, "23:59:58 · leader: none · kill-leader lb1") || !strings.Contains(said, "1 excused by a fault") {
		t.Errorf("second 8: %s", said)
	}
}

// The shortest window contains only the events that concern the finding.
func TestShortestWindowHasOnlyRelevantEvents(t *testing.T) {
	longer := strings.Replace(finding, "entry 21", "entry 20", 1)
	p := Of(sampleRun(), violatedVerdicts("nobody knows when", longer, finding))
	if len(p.Windows) != 1 || p.Windows[0].Finding != finding {
		t.Fatalf("%+v, want one with the shorter finding", p.Windows)
	}
	w := p.Windows[0]
	var got []string
	for _, e := range w.Events {
		got = append(got, fmt.Sprintf("%s %s %s %v", e.Clock(), e.Kind, e.Text, e.Named))
	}
	want := []string{
		"23:59:58.000 fault kill-leader lb1 false",
		"00:00:01.005 entry 20 app1 ENABLE /shop false",
		"00:00:02.000 message app1 STOP /shop through lb2 false",
		"00:00:02.005 entry 21 app1 STOP /shop true",
		"00:00:04.000 request user1 GET /shop/cart?n=1 through lb2 true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("events:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	var lines []string
	for _, c := range w.Commands {
		lines = append(lines, c.Line)
	}
	for _, want := range []string{
		"./quorate replay log --dir lb2 --since 21 --until 22",
		"./quorate replay diff --dir lb2 20 21",
		"./quorate replay why --dir lb2 --at 22 'http://www.example/shop/cart?n=1'",
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("no command %q, but\n%s", want, strings.Join(lines, "\n"))
		}
	}
}

// Names and responses are untrusted input. They must appear on the page as text, never as markup or
// script.
func TestPageIsSafe(t *testing.T) {
	const evil = `</script><img src=x onerror=alert(1)>"'`
	r := sampleRun()
	r.About.Repeat, r.About.Version, r.About.LeftOut = evil, evil, []string{evil}
	for i := range r.Operations {
		r.Operations[i].Note = evil
		if r.Operations[i].Kind == history.Fault {
			r.Operations[i].Who = evil
		}
	}
	v := violatedVerdicts(finding, evil)
	v[1].Pictures = map[string][]byte{`javascript:alert(1)`: nil, "registrations-w1.html": nil}
	var page bytes.Buffer
	if err := Of(r, v).HTML(&page); err != nil {
		t.Fatal(err)
	}
	scripts, links := 0, 0
	for z := html.NewTokenizer(&page); z.Next() != html.ErrorToken; {
		token := z.Token()
		switch token.Type {
		case html.StartTagToken, html.SelfClosingTagToken:
			if token.Data == "script" {
				scripts++
			}
			for _, a := range token.Attr {
				// The page must be self-contained.
				if a.Key == "src" || strings.HasPrefix(a.Key, "on") || (a.Key == "href" && regexp.MustCompile(`^\w+:|^//`).MatchString(a.Val)) {
					t.Errorf("<%s %s=%q>", token.Data, a.Key, a.Val)
				}
				if a.Val == "registrations-w1.html" {
					links++
				}
			}
		}
	}
	if scripts != 1 || links != 1 {
		t.Errorf("%d scripts and %d links to the picture, want 1 and 1", scripts, links)
	}
}

func TestPageSummarizesVerdict(t *testing.T) {
	for _, test := range []struct {
		result check.Result
		says   []string
	}{
		{check.Held, []string{"All checks held", "No violations were found", "injected 1 fault of 1 type"}},
		{check.Violated, []string{"1 violated guarantee", "no request fails on a running replica"}},
		{check.Inconclusive, []string{"Inconclusive run", "this fault was never injected: freeze"}},
	} {
		var page bytes.Buffer
		if err := Of(sampleRun(), []check.Verdict{{Check: "requests", Result: test.result, Findings: []string{"this fault was never injected: freeze"}}}).HTML(&page); err != nil {
			t.Fatal(err)
		}
		for _, want := range test.says {
			if !strings.Contains(page.String(), want) {
				t.Errorf("%s: the page lacks %q", test.result, want)
			}
		}
	}
}

// The page for a long run is small enough to open on a phone.
func TestLongRunIsSmall(t *testing.T) {
	testenv.SkipIfShort(t)
	r := sampleRun()
	for i := range 500_000 {
		at := time.Duration(i) * 7200 * time.Microsecond // one hour in total
		r.Operations = append(r.Operations, operation(history.Request, at, time.Duration(i%97)*time.Millisecond, "user3", "GET /shop/", "lb2", history.OK))
		if i%250 == 0 {
			r.Operations = append(r.Operations, operation(history.Fault, at, time.Second, "lb1", fmt.Sprintf("fault-%d", i%30), "", history.OK))
		}
	}
	dir := t.TempDir()
	page, err := Of(r, violatedVerdicts(finding)).Write(dir)
	if err != nil {
		t.Fatal(err)
	}
	for file, most := range map[string]int64{page: 300_000, filepath.Join(dir, "report.json"): 600_000} {
		if info, err := os.Stat(file); err != nil || info.Size() > most {
			t.Errorf("%s: %v %d bytes, want %d at most", file, err, info.Size(), most)
		}
	}
}

// A run without operations also gets a page.
func TestEmptyRunHasPage(t *testing.T) {
	dir := t.TempDir()
	page, err := Of(&check.Run{About: history.About{Began: began}}, nil).Write(dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(page)
	if err != nil || !strings.Contains(string(text), "Inconclusive run") {
		t.Errorf("%v %s", err, text)
	}
	var p Report
	if text, err = os.ReadFile(filepath.Join(dir, "report.json")); err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil || p.Verdict != check.Inconclusive {
		t.Errorf("%v %s", err, text)
	}
}

// The replay commands use a single replica's archive only if that archive covers the violation.
func TestCommandsWithoutAnArchive(t *testing.T) {
	r := sampleRun()
	r.Copies[1].Entries = r.Log[2:]
	w := Of(r, violatedVerdicts(finding)).Windows[0]
	if got, want := w.Commands[0].Line, "./quorate replay log --dir lb1 --dir lb2 --since 21 --until 22"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
