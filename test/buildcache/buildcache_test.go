package buildcache

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/test/testenv"
)

// useEmptyCache redirects os.UserCacheDir on every platform.
func useEmptyCache(t *testing.T) {
	dir := t.TempDir()
	for _, variable := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(variable, dir)
	}
}

func TestDirBuildsOnceForTheSameInputs(t *testing.T) {
	useEmptyCache(t)
	var builds atomic.Int32
	var group sync.WaitGroup
	for _, inputs := range []string{"a", "a", "b", "a", "b"} {
		group.Go(func() {
			dir, err := Dir("test", inputs, func(dir string) error {
				builds.Add(1)
				return os.WriteFile(filepath.Join(dir, "product"), []byte(inputs), 0o600)
			})
			product, _ := os.ReadFile(filepath.Join(dir, "product"))
			if err != nil || string(product) != inputs {
				t.Errorf("inputs %s: got the product %q and error %v", inputs, product, err)
			}
		})
	}
	group.Wait()
	if builds.Load() != 2 {
		t.Errorf("built %d times, want 2", builds.Load())
	}
}

func TestDirKeepsNothingOfAFailedBuild(t *testing.T) {
	useEmptyCache(t)
	failure := errors.New("the download failed")
	_, err := Dir("test", "a", func(dir string) error {
		return errors.Join(os.WriteFile(filepath.Join(dir, "half"), nil, 0o600), failure)
	})
	if !errors.Is(err, failure) {
		t.Fatalf("got error %v, want %v", err, failure)
	}
	built := false
	dir, err := Dir("test", "a", func(string) error {
		built = true
		return nil
	})
	if files, _ := os.ReadDir(dir); err != nil || !built || len(files) > 0 {
		t.Errorf("second call: built = %t, files %v, error %v; want a new, empty directory", built, files, err)
	}
}

func TestDirKeepsNothingOfAKilledBuild(t *testing.T) {
	useEmptyCache(t)
	var group sync.WaitGroup
	group.Go(func() {
		_, err := Dir("test", "a", func(dir string) error {
			if err := os.WriteFile(filepath.Join(dir, "half"), nil, 0o600); err != nil {
				return err
			}
			runtime.Goexit() // like a killed process, this releases the lock and leaves the file
			return nil
		})
		t.Errorf("the first call returned, with error %v", err)
	})
	group.Wait()
	dir, err := Dir("test", "a", func(string) error { return nil })
	if files, _ := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("second call: files %v, error %v; want an empty directory", files, err)
	}
}

func TestFingerprintDependsOnNamesAndContents(t *testing.T) {
	seen := map[string]bool{}
	for _, tree := range []fstest.MapFS{
		{"src/A.java": {Data: []byte("a")}},
		{"src/A.java": {Data: []byte("b")}},
		{"src/B.java": {Data: []byte("a")}},
		{"src/A.java": {Data: []byte("a")}, "pom.xml": {}},
	} {
		fingerprint, err := Fingerprint(tree)
		if err != nil || seen[fingerprint] {
			t.Errorf("got the repeated fingerprint %q, or error %v", fingerprint, err)
		}
		seen[fingerprint] = true
	}
}

func TestCommitExplainsAMissingCommit(t *testing.T) {
	useEmptyCache(t)
	_, err := Commit(t.Context(), "0000000000")
	if err == nil || !strings.Contains(err.Error(), "commit 0000000000") {
		t.Errorf("got error %v, want one that names the commit", err)
	}
}

func TestCommitBuildsEachCommit(t *testing.T) {
	testenv.SkipIfShort(t)
	testenv.SkipUnlessLinux(t, "a cache directory that XDG_CACHE_HOME alone selects")
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	mustRun := func(program string, args ...string) string {
		out, err := run(t.Context(), ".", program, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	t.Setenv("GOCACHE", mustRun("go", "env", "GOCACHE"))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Chdir(t.TempDir())
	mustRun("git", "init", "-q")
	mustRun("go", "mod", "init", "sample")
	mustRun("mkdir", "-p", "cmd/quorate")
	for _, version := range []string{"first", "second"} {
		source := fmt.Sprintf(`package main; import "os"; func main() { os.Stdout.WriteString(%q) }`, version)
		if err := os.WriteFile("cmd/quorate/main.go", []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		mustRun("git", "add", "--all")
		mustRun("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-q", "-m", version)
		binary, err := Commit(t.Context(), "HEAD")
		if err != nil {
			t.Fatal(err)
		}
		if got := mustRun(binary); got != version {
			t.Errorf("the binary of the %s commit prints %q", version, got)
		}
	}
}
