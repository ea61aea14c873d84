package directives_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

func TestJKMountsMatchRecordedResponses(t *testing.T) {
	const workers = "worker.list=a,b\nworker.a.port=8001\nworker.b.port=8002\n"
	var recording struct {
		Paths []string
		Cases []struct {
			Directives []string
			Workers    string
			Manual     bool
		}
	}
	migratetest.ReadRecording(t, "mod_jk-responses.yaml", &recording)
	if len(recording.Cases) == 0 {
		t.Fatal("the recording is empty")
	}
	for _, c := range recording.Cases {
		files := migratetest.FakeFiles{"httpd.conf": "Listen 8080\n" + strings.Join(c.Directives, "\n"), "workers.properties": workers}
		r := files.Convert(t, migrate.Options{}, "httpd.conf", "workers.properties")
		request := migratetest.RouterOf(t, string(r.Document))
		if (r.Count(migrate.Manual) > 0) != c.Manual {
			t.Errorf("%q: manual steps: %q, expected: %t", c.Directives, migratetest.ManualSteps(r), c.Manual)
		}
		for i, want := range strings.Fields(c.Workers) {
			got := cmp.Or(request("a.example", "127.0.0.1", recording.Paths[i]).Worker, "-")
			if got != want && (r.Count(migrate.Manual) == 0 || want == "-") {
				t.Errorf("%q: %s goes to %s, want %s", c.Directives, recording.Paths[i], got, want)
			}
		}
	}
}
