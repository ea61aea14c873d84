package route

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// wantSteps checks the details of the steps of one kind in the explanation of a request.
func wantSteps(t *testing.T, table *Table, f *Request, kind string, want ...string) {
	t.Helper()
	var got []string
	for _, s := range Explain(table, f).Steps {
		if s.Step == kind {
			got = append(got, s.Detail)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s steps:\n got %q\nwant %q", kind, got, want)
	}
}

func TestExplainListsAtMostFiveUnavailableWorkers(t *testing.T) {
	const five = "no available worker: w1 is down, w2 is down, w3 is down, w4 is down, w5 is down"
	for workers, want := range map[int]string{5: five, 6: five + ", …", 7: five + ", …"} {
		w := newFixture()
		for i := range workers {
			w.apply(t, statusCommand(w.start(t, i+1, "localhost", 100, "/shop"), -1))
		}
		wantSteps(t, w.table, pathRequest("/shop"), "choose", want)
	}
}

func TestExplainNamesTheRulesThatGuardARewrittenRequest(t *testing.T) {
	table := tableWithRules(t,
		fsm.Rule{PathPrefix: "/old", RewritePath: "/shop/x"},
		fsm.Rule{PathPrefix: "/shop", Action: "route", Balancer: "mycluster", AllowClients: []string{"all"}},
		fsm.Rule{PathPrefix: "/older", RewritePath: "/v2/x"},
		fsm.Rule{PathPrefix: "/v2", Action: "reject"})
	wantSteps(t, table, requestFromText(t, "/old"), "rule", "shared.rules[0] for /old: rewrite_path /shop/x", "/old is rewritten to /shop/x",
		"shared.rules[1] for /shop also applies, because of the rewritten request: allow_clients all")
	wantSteps(t, table, requestFromText(t, "/older"), "rule", "shared.rules[2] for /older: rewrite_path /v2/x", "/older is rewritten to /v2/x",
		"shared.rules[3] for /v2 also applies, because of the rewritten request: reject")
}

func TestExplainDescribesTheKeysThatConcernForwarding(t *testing.T) {
	table := tableWithRules(t, fsm.Rule{RewriteResponse: new(false), Compress: new(true), Trace: new(false),
		ReplaceWorkerErrors: []string{"502", "503"}, EncodedSlash: "keep", UpgradeProtocols: []string{"h2c"}})
	wantSteps(t, table, pathRequest("/"), "rule", "shared.rules[0] for all requests: rewrite_response false, compress true, "+
		"replace_worker_errors 502 503, encoded_slash keep, upgrade_protocols h2c, trace false")
}

func TestExplainListsEachCaptureOfARedirectOnce(t *testing.T) {
	table := tableWithRules(t, fsm.Rule{PathRegex: "^/(a)(b)", Action: "redirect", To: "/$2/$2", Trace: new(true), Compress: new(true)})
	wantSteps(t, table, requestFromText(t, "/ab"), "rule",
		"shared.rules[0] for all requests where the path matches ^/(a)(b): redirect to /$2/$2, trace true", `shared.rules[0] captures $2 = "b"`)
}

func TestExplainNamesARequiredApplicationWithoutWorkers(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	w.configureShop(t, fsm.Application{MinWorkers: 2})
	wantSteps(t, w.table, pathRequest("/shop"), "context", "/shop has min_workers: 2 in shared.applications")
}
