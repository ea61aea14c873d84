package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPanicInAnyProcessLogIsAViolation(t *testing.T) {
	const start = `{"time":"2026-07-01T12:00:01.5Z","level":"INFO","msg":"no panic here"}` + "\n"
	for name, c := range map[string]struct{ file, text, finding string }{
		"no panic":       {"lb1.log", start, ""},
		"access log":     {"lb1-access.log", "GET /?a panic=1\n", ""},
		"JSON":           {"lb2.log", start + `{"time":"2026-07-01T12:00:02Z","msg":"request panicked","panic":"nil"}`, "lb2.log, line 2, at 12:00:02.000"},
		"text":           {"lb2.log", `time=2026-07-01T12:00:03.250Z level=ERROR msg="message panicked" panic=nil`, "line 1, at 12:00:03.250"},
		"crash":          {"lb4.log", start + "panic: nil map\n\ngoroutine 1", "line 2, at 12:00:01.500: panic: nil map"},
		"runtime defect": {"lb4.log", start + "fatal error: concurrent map writes\n", "concurrent map writes"},
	} {
		dir := t.TempDir()
		for file, text := range map[string]string{"lb3.log": start, c.file: c.text} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		checkerCase{name: name, finding: c.finding, corrupt: func(r *Run) {
			var err error
			if r.Logs, r.Panics, err = loadPanics(dir); err != nil {
				t.Fatal(err)
			}
		}}.run(t, checkPanics)
	}
	if v := checkPanics(analyze(&Run{})); v.Result != LeftOut || !strings.Contains(v.Findings[0], "no process log") {
		t.Errorf("without logs: %v", v)
	}
}
