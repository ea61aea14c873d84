//go:build e2e

package history

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// copySampleArchive copies the sample archive in raftnode/archive/testdata/v1 into a new data
// directory and returns that directory.
func copySampleArchive(t *testing.T, replica string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), replica)
	if err := os.CopyFS(filepath.Join(dir, "archive"), os.DirFS(filepath.Join(e2ekit.Root, "raftnode", "archive", "testdata", "v1"))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// An archive is verified, exported, redacted and imported, and a single flipped bit is detected.
func TestReplayVerifiesExportsAndImports(t *testing.T) {
	t.Parallel()
	dir := copySampleArchive(t, "lb1")
	expect := func(code int, want string, args ...string) {
		t.Helper()
		if out := e2ekit.RunWithExitCode(t, code, append([]string{"replay"}, args...)...); !regexp.MustCompile("^" + want + "$").MatchString(out) {
			t.Errorf("%s:\n%s\nwant\n%s", strings.Join(args, " "), out, want)
		}
	}
	info := `lb1: 2 to 82, 2023-11-14T22:13:20Z to 2023-11-14T22:13:20Z, no gaps, 4\.5 KiB\n` +
		`no observations: it is unknown which workers were reachable\n`
	expect(0, info, "info", "--dir", dir)
	expect(0, `80 entries, 2 segments: all checksums and state hashes match\n`, "verify", "--dir", dir)

	file := filepath.Join(t.TempDir(), "past.tar")
	expect(0, regexp.QuoteMeta(file)+":\n"+info, "export", "--dir", dir, file)
	expect(0, info, "info", "--dir", file)
	expect(1, "", "export", "--dir", dir, file) // fails, because the file already exists
	folder := filepath.Join(t.TempDir(), "past")
	expect(0, regexp.QuoteMeta(folder)+":\n"+info, "import", file, folder)
	redacted := filepath.Join(t.TempDir(), "redacted.tar")
	expect(0, `(?s).*redacted: 2 to 82, .*`, "export", "--redact", "--dir", dir, redacted)
	expect(0, `80 entries, 1 segment: all checksums and state hashes match\n`, "verify", "--dir", redacted)

	// Corrupt one byte in the last entries.
	segment := filepath.Join(dir, "archive", "000000000002.seg")
	b, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-20] ^= 1
	if err := os.WriteFile(segment, b, 0o600); err != nil {
		t.Fatal(err)
	}
	expect(3, `000000000002\.seg: entry 42 at byte \d+: checksum mismatch\n40 of 80 entries verified\n`, "verify", "--dir", dir)
	expect(3, `(?s)lb1: 000000000002\.seg: .*\nlb1: 40 of 80 entries verified\nlb1: 80 entries, 2 segments: all checksums.*\n40 entries exist on several replicas, and their states match\n`,
		"verify", "--dir", dir, "--dir", folder)
	expect(1, "", "info", "--dir", filepath.Join(dir, "nowhere"))
}
