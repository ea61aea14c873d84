//go:build check

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// `go install github.com/quorate/quorate/cmd/quorate@v0.9.0` works outside any module, given a
// repository with that tag. The installed binary reports the version and routes a request.
func TestCheckGoInstall(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	rows := e2ekit.Report{T: t}
	defer rows.Print()
	dir := t.TempDir()
	environment := os.Environ()
	run := func(in string, name string, args ...string) string {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = in, environment
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, e2ekit.Tail(out, 30))
		}
		return string(out)
	}
	repository := filepath.Join(dir, "repository")
	run(e2ekit.Root, "git", "clone", "-q", "--no-local", ".", repository)
	run(repository, "git", "tag", "v0.9.0")
	// Redirect the module's URL to the clone.
	gitConfig := filepath.Join(dir, "gitconfig")
	if err := os.WriteFile(gitConfig, []byte("[url \"file://"+repository+"\"]\n\tinsteadOf = https://github.com/quorate/quorate\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	modules, proxy := goEnv(t, "GOMODCACHE"), goEnv(t, "GOPROXY")
	for key, value := range map[string]string{
		"GIT_CONFIG_GLOBAL": gitConfig,
		"GOPRIVATE":         "github.com/quorate",
		"GOMODCACHE":        filepath.Join(dir, "modules"),
		"GOPROXY":           "file://" + filepath.ToSlash(modules) + "/cache/download," + proxy,
		"GOSUMDB":           "off", // the cached modules were already verified against go.sum
		"GOFLAGS":           "-modcacherw -trimpath -gcflags=all=-dwarf=false",
		"GOBIN":             filepath.Join(dir, "bin"),
	} {
		environment = append(environment, key+"="+value)
	}
	empty := filepath.Join(dir, "empty")
	if err := os.Mkdir(empty, 0o755); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	run(empty, "go", "install", "github.com/quorate/quorate/cmd/quorate@v0.9.0")
	rows.Add("go install …@v0.9.0", "%s", textfmt.Seconds(time.Since(began)))
	installed := filepath.Join(dir, "bin", "quorate")
	version, _, _ := strings.Cut(run(empty, installed, "version"), "\n")
	if !strings.HasPrefix(version, "quorate v0.9.0 (") {
		t.Errorf("quorate version: %s", version)
	}
	rows.Add("quorate version", "%s", version)

	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Program: installed})
	c.StartAll()
	c.StartWorker("w1", "/shop")
	if status, worker, err := e2ekit.Get(c.Replicas[0].Traffic, "/shop/", ""); err != nil || status != 200 || worker != "w1" {
		t.Errorf("a request: %d from worker %q, %v", status, worker, err)
	}
}
