package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
)

func TestReplayDiffUntilNow(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("w1", "", "ajp://10.0.1.21:8009"))
	var out bytes.Buffer
	before := time.Now()
	if m, err := history.ParseMoment("now", before); err != nil || !m.Time.Equal(before) {
		t.Errorf("now: %v, %v", m, err)
	}
	// The test entries have a fixed date, which can be in the past or the future, so the command
	// may fail. Check only that "now" is not rejected as a usage error (exit code 2).
	if code := run([]string{"replay", "diff", "--dir", p.Close(), "2", "now"}, nil, &out, &out); code == 2 {
		t.Errorf("exit %d: %s", code, &out)
	}
}

func TestConfigPrintAsJSON(t *testing.T) {
	var out, complaint bytes.Buffer
	if code := run([]string{"config", "print", "--effective", "--set", "traffic.limits.headers=7", "-o", "json"}, nil, &out, &complaint); code != 0 {
		t.Fatalf("exit %d: %s", code, &complaint)
	}
	var got struct {
		Config struct {
			Traffic struct{ Limits struct{ Headers int } }
		}
		Sources map[string]string
	}
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.Config.Traffic.Limits.Headers != 7 ||
		got.Sources["traffic.limits.headers"] != "--set" || got.Sources["traffic.timeouts.idle"] != "default" {
		t.Errorf("%v: %s", err, &out)
	}
	out.Reset()
	if code := run([]string{"config", "print", "-o", "json"}, nil, &out, &complaint); code != 2 || out.Len() > 0 {
		t.Errorf("the starter file has no JSON form: exit %d: %s", code, &out)
	}
}

func TestOneWordMaintenancePageSuggestsPageText(t *testing.T) {
	var out bytes.Buffer
	code := run([]string{"hold", "--context", "/shop", "--page", "Maintenance"}, nil, &out, &out)
	if code != 2 || !strings.Contains(out.String(), "`--page-text Maintenance`") {
		t.Errorf("exit %d: %s", code, &out)
	}
	var body []byte
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			body, _ = io.ReadAll(r.Body)
		}
		io.WriteString(w, "{}")
	}))
	code = run([]string{"hold", "--context", "/shop", "--page-text", "Maintenance", "--addr", s.URL}, nil, &out, &out)
	s.Close()
	if code != 0 || !bytes.Contains(body, []byte(`"page":"Maintenance"`)) {
		t.Errorf("exit %d, sent %s: %s", code, body, &out)
	}
}

func TestEventsFilterByContext(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `data: {"op":"STOP","context":"/shop"}`+"\n\n"+`data: {"op":"STOP","context":"/api"}`+"\n\n"+`data: {"op":"HOLD","context":"/shop"}`+"\n\n")
	}))
	defer s.Close()
	var out bytes.Buffer
	code := run([]string{"events", "--context", "/shop", "--op", "stop", "--addr", s.URL}, nil, &out, &out)
	if got := out.String(); code != 0 || !strings.Contains(got, "/shop") || strings.Contains(got, "/api") || strings.Contains(got, "HOLD") {
		t.Errorf("exit %d: %s", code, got)
	}
}

func TestEventsWarnOfAMisspelledOperation(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	for op, wantWarning := range map[string]bool{"DRIAN": true, "drain": false, "LOST": false} {
		var stderr bytes.Buffer
		code := run([]string{"events", "--op", op, "--addr", s.URL}, nil, io.Discard, &stderr)
		if code != 0 || strings.Contains(stderr.String(), op) != wantWarning {
			t.Errorf("--op %s: exit %d: %s", op, code, &stderr)
		}
	}
}

func TestClosedConnectionSuggestsAStoppedReplica(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer s.Close()
	var stderr bytes.Buffer
	code := run([]string{"workers", "--addr", s.URL}, nil, io.Discard, &stderr)
	if code == 0 || !strings.Contains(stderr.String(), "may have stopped") {
		t.Errorf("exit %d: %s", code, &stderr)
	}
}

func TestInvalidFlagsAreNamed(t *testing.T) {
	const compare = "compare --old http://127.0.0.1:1 --new http://127.0.0.1:2 --log access.log "
	for command, want := range map[string]string{
		"workers roll --context /shop --balancer= -- true":        "--balancer must not be empty",
		"workers roll --context /shop --to-balancer= -- true":     "--to-balancer must not be empty",
		"demo worker --name w1 --mcmp 127.0.0.1:1 --balancer a,b": `--balancer: "a,b": must be one word`,
		compare + "--mcmp ftp://127.0.0.1:3":                      "--mcmp ",
		compare + "--mcmp http://127.0.0.1:3 --context /shop":     "specify either --mcmp or --context",
	} {
		runOffline(command).want(t, 2, want)
	}
}
