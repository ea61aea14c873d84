//go:build check

package packaging

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// runMake runs make in dir through a shell, after the given shell commands.
func runMake(t *testing.T, dir, setup string, args ...string) {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", setup + "\n" + `exec make "$@"`, "sh"}, args...)...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "MAKE") || strings.HasPrefix(v, "MFLAGS=") })
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("make %s: %v\n%s", args[0], err, e2ekit.Tail(out, 30))
	}
}

// Two clones of the last commit give identical release files, although their paths, file modes and
// time zones differ. The environment variable PLATFORMS selects the platforms.
func TestCheckReleaseIsReproducible(t *testing.T) {
	testenv.SkipIfShort(t)
	platforms := cmp.Or(os.Getenv("PLATFORMS"), "linux/amd64 windows/amd64")
	var sums [2]string
	var dist string
	for i, setup := range []string{"umask 022; export TZ=UTC", "umask 077; export TZ=Asia/Tokyo"} {
		dir := t.TempDir()
		runMake(t, dir, setup+"; git clone -q '"+e2ekit.Root+"' .", "release", "VERSION=v0.9.0", "PLATFORMS="+platforms)
		dist = filepath.Join(dir, "dist")
		text, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		sums[i] = string(text)
	}
	if sums[0] != sums[1] {
		t.Errorf("the checksums differ:\n%s\n%s", sums[0], sums[1])
	}
	t.Logf("figure: %d files\n%s", strings.Count(sums[0], "\n"), sums[0])

	// The notices cover every module that an SBOM lists.
	notices, err := exec.Command("tar", "-xzOf", filepath.Join(dist, "quorate-0.9.0-linux-amd64.tar.gz"), "--wildcards", "*/THIRD-PARTY-NOTICES.txt").Output()
	if err != nil {
		t.Fatal(err)
	}
	for platform := range strings.FieldsSeq(platforms) {
		var sbom struct {
			Metadata   struct{ Tools []struct{ Hashes []any } }
			Components []struct{ Name, Version string }
		}
		text, err := os.ReadFile(filepath.Join(dist, "quorate-0.9.0-"+strings.Replace(platform, "/", "-", 1)+".cdx.json"))
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(text, &sbom); err != nil || !strings.Contains(string(text), "github.com/hashicorp/raft") {
			t.Fatalf("%s: the SBOM is invalid (%v) or does not list Raft", platform, err)
		}
		if tools := sbom.Metadata.Tools; len(tools) != 1 || len(tools[0].Hashes) > 0 {
			t.Errorf("%s: the SBOM lists the tools %v, want one without hashes, which differ between hosts", platform, tools)
		}
		for _, c := range sbom.Components {
			if c.Name != "std" && !strings.Contains(string(notices), "\n"+c.Name+"@"+c.Version+": ") {
				t.Errorf("%s: the notices lack %s %s", platform, c.Name, c.Version)
			}
		}
	}
}
