package problem

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/golden"
)

// Every declared code has exactly one complete entry in the table.
func TestTableIsComplete(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "problem.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var declared []string
	ast.Inspect(file, func(n ast.Node) bool {
		if c, ok := n.(*ast.ValueSpec); ok && c.Type == nil && len(c.Values) == 1 {
			if text, ok := c.Values[0].(*ast.BasicLit); ok {
				code, _ := strconv.Unquote(text.Value)
				declared = append(declared, code)
			}
		}
		return true
	})
	var listed []string
	for _, k := range All() {
		listed = append(listed, k.Code)
		if (k.Severity != Error && k.Severity != Warning) || k.Meaning == "" || k.Do == "" {
			t.Errorf("%s: not all fields are given: %+v", k.Code, k)
		}
	}
	slices.Sort(declared)
	slices.Sort(listed)
	if len(declared) == 0 || !slices.Equal(declared, listed) {
		t.Errorf("declared: %q\n  listed: %q", declared, listed)
	}
}

// A newer replica may report a code that this binary does not know.
func TestUnknownCode(t *testing.T) {
	if k := Of("from_the_future"); k.Severity != Error || !k.Degrades() || k.Advice(true) != "" {
		t.Errorf("%+v", k)
	}
}

// Without a leader, the advice omits commands that require one.
func TestAdviceWithoutALeader(t *testing.T) {
	for _, k := range withCauses() {
		for _, command := range []string{"quorate replicas remove", "quorate workers remove", "quorate release"} {
			if strings.Contains(k.Advice(false), command) {
				t.Errorf("%s: %s", k.Code, k.Advice(false))
			}
		}
	}
	if k := Of(ReplicaUnreachable); !strings.Contains(k.Advice(true), "quorate replicas remove REPLICA") {
		t.Error(k.Advice(true))
	}
}

// docs/problems.md matches the table: `go test ./internal/problem -rewrite` writes it.
func TestDocumentationMatchesTable(t *testing.T) {
	golden.Section(t, "../../docs/problems.md", "<!-- problem codes: generated from internal/problem -->", referencePage())
}

// A broken application makes the cluster unhealthy, but must not block the maintenance of the replicas.
func TestApplicationProblemsDoNotHinderARollingRestart(t *testing.T) {
	for code, want := range map[string]bool{NoUsableWorker: false, FewWorkers: false, AllChecksFailing: false, ApplicationFailing: false, ClientsRefused: false, FloatingIPUnassigned: true, Lagging: true} {
		if !Of(code).Degrades() || Hinders(code) != want {
			t.Errorf("%s: degrades %t, hinders %t", code, Of(code).Degrades(), Hinders(code))
		}
	}
}

// withCauses returns all kinds, and their variants for each cause.
func withCauses() []Kind {
	list := All()
	for _, c := range causes {
		list = append(list, For(c.code, c.cause))
	}
	return list
}

func TestDegradingProblemsHaveShortAdvice(t *testing.T) {
	for _, k := range withCauses() {
		if k.Degrades() && (k.Do == "" || strings.Count(k.Markdown(true), "`quorate ") > 2) {
			t.Errorf("%s: %q", k.Code, k.Markdown(true))
		}
	}
}
