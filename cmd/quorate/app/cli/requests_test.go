package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestRequestsExplainsFiltersThatCannotMatch(t *testing.T) {
	shop, none := clitest.Listing(clitest.ShopWorker("w1")), clitest.On(api.SearchRequests, "{}")
	found := func(kind outcome.Kind) clitest.Stubs {
		return clitest.Stubs{clitest.On(api.SearchRequests, requestlog.Result{Requests: []requestlog.Request{{ID: "r1", Kind: kind}}})}
	}
	const table = "TIME ...\n... r1 ...\n"
	runStubbed(t, []stubbedCommand{
		{"requests --context /shop/", clitest.Stubs{shop, none}, 0, "No requests match.\n"},
		{"requests --context /shop", clitest.Stubs{none}, 0, "No requests match.\n"},
		{"requests --context /api --follow", clitest.Stubs{shop}, 1, "quorate: warning: no worker has \"/api\"; known names: /shop\nquorate: lb1: refused\n"},
		{"requests", clitest.Stubs{shop, none}, 0, "No requests match.\n"},
		{"requests", found(outcome.Unknown), 0, table},
		{"requests --outcome failed", found(outcome.Incomplete), 0, table},
	})
}

func TestRequestsShowsTheCacheResult(t *testing.T) {
	found := requestlog.Result{Requests: []requestlog.Request{{ID: "r1", Method: "GET", Path: "/shop", Status: 200, Cache: "miss", CacheReason: "set_cookie"}}}
	runStubbed(t, []stubbedCommand{
		{"requests", clitest.Stubs{clitest.On(api.SearchRequests, found)}, 0, "TIME ...\n... GET /shop [cache miss: set_cookie]\n"},
	})
}

func TestRequestsSearchesTheAccessLogOfAnEarlierProcess(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "access.log")
	yesterday := time.Now().Add(-20 * time.Hour).UTC().Format(time.RFC3339)
	lines := fmt.Sprintf(`{"time":%q,"method":"GET","path":"/report","status":200,"duration":2.5,"request_id":"r1","user":"ann"}`+"\n"+
		`{"time":%[1]q,"method":"GET","path":"/cart","status":200,"duration":0.1,"request_id":"r2","user":"bob"}`+"\n", yesterday)
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	s := servertest.Start(t, "access_log.enabled=true", "access_log.output="+file, "access_log.fields=user")
	for _, filter := range []string{"--slower 2s", "--user ann"} {
		result := runAgainst(s, "requests --since 24h "+filter).want(t, 0, "/report", "Searched only back to ")
		if strings.Contains(result.stdout, "/cart") {
			t.Errorf("%s lists another request:\n%s", filter, result.stdout)
		}
	}
	runAgainst(s, "requests --user ann --follow").want(t, 2, "omit --in-flight, --top, --follow")
	if page := s.Call(t, "GET /requests?user=bob&since=24h", "").Body; !strings.Contains(page, "/cart") || !strings.Contains(page, "Searched only back to") {
		t.Errorf("the console shows:\n%s", page)
	}
}

func TestRequestsSaysWhatAReplicaWithoutALogFileLacks(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	runAgainst(s, "requests --since 24h").want(t, 0, "No requests match.", "Searched only back to ", "set access_log.output")
	runAgainst(s, "requests --user ann").want(t, 0, "Not searched on ", "add user to access_log.fields")
}

func TestRequestsOfAUserNeedAReplicaThatFilters(t *testing.T) {
	unfiltered := clitest.Stubs{clitest.On(api.SearchRequests, `{"requests": [{"id": "r1"}], "matched": 1}`)}
	runStubbed(t, []stubbedCommand{{"requests --user ann", unfiltered, 1, "quorate: lb1 cannot filter by user\n  Upgrade ...\n"}})
}
