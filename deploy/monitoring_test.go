package deploy_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/problem"
	"go.yaml.in/yaml/v3"
)

// A ruleFile is a file of Prometheus rules.
type ruleFile struct {
	Groups []struct {
		Rules []struct {
			Alert, Record, Expr string
			Labels, Annotations map[string]string
		}
	}
}

func readRules(t *testing.T) (file ruleFile) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(readFile(t, "monitoring/alerts.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	return file
}

// Releases of the Helm chart share one job, so no rule may combine series by the job alone, and each
// summary must name the release.
func TestRulesKeepClustersApart(t *testing.T) {
	labelList := regexp.MustCompile(`\b(?:by|on) \(([^)]*)\)`)
	lists := 0
	for _, g := range readRules(t).Groups {
		for _, r := range g.Rules {
			for _, m := range labelList.FindAllStringSubmatch(r.Expr, -1) {
				lists++
				if !strings.HasPrefix(m[1], "job, namespace, service") {
					t.Errorf("%s%s mixes clusters in %q", r.Alert, r.Record, m[0])
				}
			}
			summary := r.Annotations["summary"]
			namesRelease := strings.Contains(summary, "$labels.namespace") && strings.Contains(summary, "$labels.service")
			if r.Alert != "" && !namesRelease {
				t.Errorf("the summary of %s lacks the namespace or the service", r.Alert)
			}
		}
	}
	if lists == 0 {
		t.Error("no rule has a list of labels")
	}
}

// Every alert has a severity, a summary and a description that suggests a command, and
// alerts_test.yaml makes it fire.
func TestAlertsAreDocumentedAndTested(t *testing.T) {
	file := readRules(t)
	tested, alone, apart := readFile(t, "monitoring/alerts_test.yaml"), []string{}, []string{}
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			if r.Alert == "" { // a recording rule
				continue
			}
			severity := r.Labels["severity"]
			if severity != "critical" && severity != "warning" {
				t.Errorf("%s: severity %q", r.Alert, severity)
			}
			if r.Annotations["summary"] == "" || !strings.Contains(r.Annotations["description"], "`quorate ") {
				t.Errorf("%s needs a summary, and a description with a command of quorate", r.Alert)
			}
			if !strings.Contains(tested, `{alertname="`+r.Alert+`", severity="`+severity+`"}`) {
				t.Errorf("no test lets %s fire as %s", r.Alert, severity)
			}
			for _, m := range regexp.MustCompile(`code([=!]~?)"([a-z_|]+)"`).FindAllStringSubmatch(r.Expr, -1) {
				if m[1] == "!~" {
					apart = strings.Split(m[2], "|")
				} else {
					alone = append(alone, strings.Split(m[2], "|")...)
				}
			}
		}
	}
	for _, code := range append(alone, apart...) {
		if problem.Of(code).Meaning == "" {
			t.Errorf("no problem has the code %s", code)
		}
	}
	for _, code := range alone {
		if !slices.Contains(apart, code) {
			t.Errorf("two alerts fire for %s: QuorateProblem must leave it out", code)
		}
	}
}

// The dashboard works with any data source, and every panel has a title and a description.
func TestDashboardPanelsAreComplete(t *testing.T) {
	var board struct {
		Panels []struct {
			ID                 int
			Title, Description string
			Datasource         struct{ UID string }
			GridPos            struct{ X, Y, W, H int }
			Targets            []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(readFile(t, "monitoring/dashboard.json")), &board); err != nil {
		t.Fatal(err)
	}
	taken := map[[2]int]string{}
	ids := map[int]bool{}
	for _, p := range board.Panels {
		if p.Title == "" || p.Description == "" || p.Datasource.UID != "${datasource}" || len(p.Targets) == 0 || ids[p.ID] {
			t.Errorf("%s: a panel needs a title, a description, the selected data source, a query and a unique id", p.Title)
		}
		ids[p.ID] = true
		for _, q := range p.Targets {
			if strings.Count(q.Expr, "quorate_") != strings.Count(q.Expr, `job="$job", namespace="$namespace", service="$service"`) {
				t.Errorf("%s shows other clusters, too: %s", p.Title, q.Expr)
			}
		}
		for x := range p.GridPos.W {
			for y := range p.GridPos.H {
				at := [2]int{p.GridPos.X + x, p.GridPos.Y + y}
				if other := taken[at]; other != "" || at[0] >= 24 {
					t.Fatalf("%s lies on %q, or beyond the edge", p.Title, other)
				}
				taken[at] = p.Title
			}
		}
	}
	if len(board.Panels) == 0 {
		t.Error("there are no panels")
	}
}
