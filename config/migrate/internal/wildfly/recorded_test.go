package wildfly_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

// convertStandalone converts the standalone server after replacing pairs of old and new text.
func convertStandalone(t *testing.T, replacements ...string) *migrate.Result {
	t.Helper()
	files := migratetest.FakeFiles{"s.xml": strings.NewReplacer(replacements...).Replace(standalone)}
	return files.Convert(t, migrate.Options{Env: map[string]string{"jboss.bind.address": "10.0.0.1"}}, "s.xml")
}

// statusOf returns the status of a request, assuming that a worker serves every path.
func statusOf(why api.Why) string {
	if why.NoContext {
		return "200"
	}
	return strconv.Itoa(*why.Status)
}

// Without a manual step, every status equals WildFly's. With one, no additional request reaches a worker.
func TestWildFlyFiltersMatchRecordedResponses(t *testing.T) {
	var recording struct {
		Hosts, Clients, Paths []string
		Filters               string
		Cases                 []struct {
			Name, XML string
			Manual    bool
			Statuses  []string
		}
	}
	migratetest.ReadRecording(t, "wildfly-responses.yaml", &recording)
	for _, c := range recording.Cases {
		t.Run(c.Name, func(t *testing.T) {
			r := convertStandalone(t, `<host name="default-host"><filter-ref name="lb"/></host>`, c.XML, "<filters>", "<filters>"+recording.Filters)
			if (r.Count(migrate.Manual) > 0) != c.Manual {
				t.Errorf("manual steps: %q, expected: %t", migratetest.ManualSteps(r), c.Manual)
			}
			request := migratetest.RouterOf(t, string(r.Document))
			for i, host := range recording.Hosts {
				for j, group := range strings.Split(c.Statuses[i], "|") {
					for k, want := range strings.Fields(group) {
						client, path := recording.Clients[j], recording.Paths[k]
						if got := statusOf(request(host, client, path)); got != want && (!c.Manual || got == "200") {
							t.Fatalf("%s%s from %s: got %s, want %s\n%s", host, path, client, got, want, migratetest.ListItems(t, r, "shared.rules"))
						}
					}
				}
			}
		})
	}
}
