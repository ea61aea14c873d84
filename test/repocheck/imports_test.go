package repocheck

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

const module = "github.com/quorate/quorate/"

// restrictedLibraries maps a library to the only package that may import it, and gives the reason.
// The package's internal subpackages may also import it.
var restrictedLibraries = map[string]struct{ owner, why string }{
	"github.com/hashicorp/raft":        {"raftnode", "all other packages propose commands and read the state through raftnode"},
	"github.com/hashicorp/raft-boltdb": {"raftnode", "the log store belongs to raftnode"},
	"go.etcd.io/bbolt":                 {"raftnode", "the log store belongs to raftnode"},
	"github.com/hashicorp/memberlist":  {"gossip", "gossip only suggests members; decisions come from the log"},
	"github.com/spf13/cobra":           {"cmd/quorate/app/cli", "other packages know nothing of flags"},
}

// components are the top-level packages that do not import each other. Each includes its subpackages.
var components = []string{"config", "fsm", "gossip", "mcmp", "proxy", "raftnode"}

// The layers, from the bottom.
const (
	stateLayer = iota
	internalLayer
	apiLayer // below the components, so that a client of the API links none of them
	componentLayer
	controlLayer
	httpLayer
	assemblyLayer
	testLayer
)

// layer returns the layer of a package, given its path relative to the module. Test support is the
// highest layer, which keeps it out of the quorate binary.
func layer(pkg string) int {
	top, _, _ := strings.Cut(pkg, "/")
	switch {
	case top == "test", top == "jepsen-lite", pkg == "raftnode/internal/testkit", pkg == "cmd/bench", strings.HasPrefix(pkg, "cmd/quorate/e2e"):
		return testLayer
	case top == "fsm":
		return stateLayer
	case top == "internal":
		return internalLayer
	case slices.Contains(components, top):
		return componentLayer
	case pkg == "admin/api":
		return apiLayer
	case strings.HasPrefix(pkg, "admin/control"):
		return controlLayer
	case top == "admin":
		return httpLayer
	}
	return assemblyLayer
}

// importViolation returns the rule that an import violates, or "" if the import is allowed. The
// importing package, pkg, is relative to the module; the imported package is a full import path.
func importViolation(pkg, imported string) string {
	for lib, o := range restrictedLibraries {
		isOwner := pkg == o.owner || (strings.HasPrefix(pkg, o.owner+"/") && pkg != "raftnode/archive") // other modules can import that
		if (imported == lib || strings.HasPrefix(imported, lib+"/")) && !isOwner {
			return "only " + o.owner + " may import it: " + o.why
		}
	}
	target, inModule := strings.CutPrefix(imported, module)
	if inModule && layer(target) > layer(pkg) {
		return "a package imports only from its own layer or a lower one"
	}
	if layer(pkg) == componentLayer && target == "admin/api" {
		return "a component knows nothing of the admin API: convert its values in admin/control"
	}
	mayAssemble := pkg == "cmd/quorate/app/cli" || layer(pkg) == testLayer
	if imported == module+"cmd/quorate/app/server" && !mayAssemble {
		return "only the CLI and test support import the server: move the code that you need into a package of its own"
	}
	from, _, _ := strings.Cut(pkg, "/")
	to, _, _ := strings.Cut(target, "/")
	if !inModule || from == to || !slices.Contains(components, from) || !slices.Contains(components, to) {
		return ""
	}
	if to == "fsm" || (from == "mcmp" && target == "proxy/http1") {
		return ""
	}
	return "components do not import each other: add a function to the Config and supply it in cmd/quorate/app/server"
}

// TestImportsFollowLayers enforces the import rules of docs/internals/architecture.md.
func TestImportsFollowLayers(t *testing.T) {
	testenv.SkipIfShort(t)
	testenv.DependOnSources(moduleRoot(t))
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, module+"...").CombinedOutput()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	listed := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg := strings.TrimPrefix(fields[0], module)
		listed[pkg] = true
		for _, imported := range fields[1:] {
			if rule := importViolation(pkg, imported); rule != "" {
				t.Errorf("%s imports %s, but %s", pkg, imported, rule)
			}
		}
	}
	for _, component := range components {
		if !listed[component] {
			t.Errorf("component %s does not exist, so its imports were not checked", component)
		}
	}
}

func TestImportViolation(t *testing.T) {
	for _, c := range []struct {
		pkg, imported string
		allowed       bool
	}{
		{"raftnode/internal/logstore", "go.etcd.io/bbolt", true},
		{"raftnode/archive", "github.com/hashicorp/raft", false},
		{"cmd/quorate/app/server", "github.com/spf13/cobra", false},
		{"cmd/quorate/app/cli/deploy", "github.com/spf13/cobra", true},
		{"cmd/quorate/app/server", module + "proxy", true},
		{"cmd/quorate/app/cli", module + "cmd/quorate/app/server", true},
		{"test/servertest", module + "cmd/quorate/app/server", true},
		{"cmd/quorate/app/compare", module + "cmd/quorate/app/server", false},
		{"admin/control/status/clusterstatus", module + "cmd/quorate/app/server", false},
		{"cmd/quorate/app/cli", module + "cmd/quorate/app/localcluster", true},
		{"cmd/quorate/app/cli", module + "cmd/quorate/e2e/interop", false},
		{"proxy", module + "proxy/route", true},
		{"proxy/route", module + "fsm", true},
		{"fsm", module + "config", false},
		{"fsm", module + "internal/textfmt", false},
		{"internal/problem", module + "admin", false},
		{"proxy", module + "admin/control/history", false},
		{"cmd/quorate/app/cli", module + "test/golden", false},
		{"admin/control", module + "raftnode", true},
		{"admin/control/status/clusterstatus", module + "cmd/quorate/app/floatingip", false},
		{"admin/control", module + "admin", false},
		{"admin/api", module + "proxy/route", false},
		{"proxy", module + "admin/api", false},
		{"mcmp", module + "proxy/http1", true},
		{"mcmp", module + "proxy/route", false},
		{"gossip", module + "proxy/http1", false},
	} {
		if rule := importViolation(c.pkg, c.imported); (rule == "") != c.allowed {
			t.Errorf("importViolation(%q, %q) = %q, want allowed = %t", c.pkg, c.imported, rule, c.allowed)
		}
	}
}

// Every Go file that docs/internals/architecture.md mentions exists. A name without a directory can be in any
// directory.
func TestFilesInArchitecture(t *testing.T) {
	page, err := os.ReadFile("../../docs/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	there := map[string]bool{}
	_ = fs.WalkDir(os.DirFS("../.."), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // another test deleted the file during the walk
		}
		if d.IsDir() && d.Name() == ".git" {
			return fs.SkipDir
		}
		there[name], there[d.Name()] = true, true
		return nil
	})
	names := regexp.MustCompile(`[a-z0-9_/]+\.go\b`).FindAllString(string(page), -1)
	if len(names) < 30 {
		t.Errorf("only %d names of files were found", len(names))
	}
	for _, name := range names {
		if !there[name] {
			t.Errorf("docs/internals/architecture.md names %s, which does not exist", name)
		}
	}
}
