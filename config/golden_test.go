package config

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/test/golden"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// chdirToFixtures changes to a temporary directory with a secret, a certificate, its key and the
// given testdata files.
func chdirToFixtures(t testing.TB, files ...string) {
	t.Helper()
	dir := t.TempDir()
	for _, f := range files {
		writeTestFile(t, filepath.Join(dir, filepath.Base(f)), string(readTestFile(t, f)), 0o644)
	}
	cert := testcert.New("quorate test")
	writeTestFile(t, filepath.Join(dir, "secret.txt"), "0123456789abcdef0123456789abcdef\n", 0o600)
	writeTestFile(t, filepath.Join(dir, "cert.pem"), string(cert.CertPEM()), 0o644)
	writeTestFile(t, filepath.Join(dir, "key.pem"), string(cert.KeyPEM()), 0o600)
	t.Chdir(dir)
}

func writeTestFile(t testing.TB, name, text string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	testenv.Chmod(t, name, mode)
}

func readTestFile(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

var (
	withKey    = regexp.MustCompile(`^[^:]+\.yaml:\d+: [^ :]+: .+: \S.*$`)
	withoutKey = regexp.MustCompile(`^[^:]+\.yaml:\d+: (invalid YAML: .+|multiple YAML documents .+|must be a section .+)$`)
	countLine  = regexp.MustCompile(`^[^:]+\.yaml: \d+ errors?$`)
)

// Each invalid configuration reports all of its errors with file, line, key, value, requirement and
// any suggestion, followed by their number.
func TestInvalidFilesGolden(t *testing.T) {
	files, err := filepath.Glob("testdata/broken/*.yaml")
	if err != nil || len(files) < 20 {
		t.Fatalf("%d broken configurations, %v", len(files), err)
	}
	testdata, err := filepath.Abs("testdata/broken")
	if err != nil {
		t.Fatal(err)
	}
	chdirToFixtures(t, files...)
	rules, nearest := 0, 0
	for _, f := range files {
		name := filepath.Base(f)
		t.Run(name, func(t *testing.T) {
			c, err := Load(Source{File: name})
			if _, ours := err.(Errors); !ours || c != nil {
				t.Fatalf("loads, or fails otherwise: %v", err)
			}
			lines := strings.Split(err.Error(), "\n")
			for i, line := range lines {
				switch last := i == len(lines)-1; {
				case last && countLine.MatchString(line), strings.HasPrefix(line, "  "):
				case !last && (withKey.MatchString(line) || withoutKey.MatchString(line)):
					rules++
					nearest += strings.Count(line, "did you mean")
				default:
					t.Errorf("not FILE:LINE: key: value: rule: %q", line)
				}
			}
			golden.File(t, filepath.Join(testdata, strings.TrimSuffix(name, ".yaml")+".want"), err.Error()+"\n")
		})
	}
	t.Logf("broken configurations: %d checked, %d errors in them, %d with the nearest key", len(files), rules, nearest)
}

func TestEffectiveGolden(t *testing.T) {
	effective, err := filepath.Abs("testdata/effective.want")
	if err != nil {
		t.Fatal(err)
	}
	chdirToFixtures(t, "testdata/quorate.yaml")
	c, err := Load(Source{
		File: "quorate.yaml",
		Env:  []string{"QUORATE_TRAFFIC__TIMEOUTS__IDLE=90s", "QUORATE_TRAFFIC__LISTENERS__1__ADDRESS=:8443"},
		Set:  []string{"shared.voters=5", "cluster.join[3]=lb4:7301"},
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Replica.DataDir = "/var/lib/quorate" // the default depends on the platform
	var b bytes.Buffer
	if err := c.Effective(&b); err != nil {
		t.Fatal(err)
	}
	golden.File(t, effective, b.String())
}

func TestStarterGolden(t *testing.T) {
	dataDir := formatFlow(reflect.ValueOf(fsutil.DefaultDataDir())) // depends on the platform
	golden.File(t, "testdata/starter.want", strings.Replace(Starter(), dataDir, "/var/lib/quorate", 1))
}

// Regenerate the page with `go test ./config -rewrite`.
func TestReferencePage(t *testing.T) { golden.File(t, "../docs/configuration.md", referencePage()) }
