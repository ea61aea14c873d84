package cli

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestProfileSavesEachKind(t *testing.T) {
	s := servertest.Start(t)
	for command, want := range map[string]string{
		"cpu --duration 1s": "cpu", "mutex --duration 1s": "delay", "heap": "inuse_space", "goroutine": "goroutine",
	} {
		file := filepath.Join(t.TempDir(), "out.pprof")
		var saved savedProfile
		runAgainst(s, "profile -o json "+command, file).decode(t, &saved)
		encoded, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		p, err := profile.ParseData(encoded)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if got := p.SampleType[len(p.SampleType)-1].Type; got != want || saved.Bytes != len(encoded) {
			t.Errorf("%s: samples of %s in %d bytes, reported as %+v; want %s", command, got, len(encoded), saved, want)
		}
	}
}

func TestProfileExplainsMistakes(t *testing.T) {
	s := servertest.Start(t)
	file := filepath.Join(t.TempDir(), "out.pprof")
	for command, want := range map[string]string{
		"block":                 "must be cpu, heap, mutex or goroutine",
		"cpu --duration 0s":     "from 1s to 5m",
		"cpu --duration 1500ms": "whole number of seconds",
		"mutex --duration 301s": "from 1s to 5m",
		"heap --duration 5s":    "applies only to cpu and mutex",
	} {
		runAgainst(s, "profile "+command, file).want(t, 2, want)
	}
	runAgainst(s, "profile heap -").want(t, 2, "give the name of a file")
}

func TestProfileChecksItsFileBeforeRecording(t *testing.T) {
	s, dir := servertest.Start(t), t.TempDir()
	for file, want := range map[string]string{
		filepath.Join(dir, "missing", "cpu.pprof"): "Create the directory first",
		dir: "is a directory",
	} {
		result := runAgainst(s, "profile cpu --duration 1s", file).want(t, 1, want)
		if strings.Contains(result.stderr, "Recording for") {
			t.Errorf("%s: the recording began:\n%s", file, result.stderr)
		}
	}
}

func TestProfileReportsWhatItHasSaved(t *testing.T) {
	t.Chdir(t.TempDir())
	blockFile := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		os.MkdirAll("blocked/directory", 0o700)
		io.WriteString(w, gzipMagic)
	})
	runStubbed(t, []stubbedCommand{
		{"profile cpu out --duration 2s", clitest.Stubs{clitest.On(api.GetCPUProfile, gzipMagic)}, 0, "Recording for 2s.\nout: cpu profile of lb1, 2 B\n"},
		{"profile heap out", clitest.Stubs{clitest.On(api.GetHeapProfile, gzipMagic)}, 0, "out: heap profile of lb1, 2 B\n"},
		{"profile heap out", clitest.Stubs{clitest.On(api.GetHeapProfile, "<html>")}, 1, "quorate: profile: lb1 responded, but not with quorate's admin API\n...\n"},
		{"profile heap out", nil, 1, "quorate: profile: lb1: refused\n"},
		{"profile cpu out -o json", clitest.Stubs{clitest.On(api.GetCPUProfile, gzipMagic)}, 0, `{"kind":"cpu","file":"out","bytes":2}` + "\n"},
		{"profile heap blocked", clitest.Stubs{clitest.On(api.GetHeapProfile, blockFile)}, 1, "quorate: profile: ...blocked...\n"},
	})
}
