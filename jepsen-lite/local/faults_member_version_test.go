package local

import (
	"os/exec"
	"strings"
	"testing"
)

func TestCommitResolvesRevision(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	t.Chdir(t.TempDir())
	if id, err := Commit("HEAD"); err == nil || !strings.Contains(err.Error(), "a clone of quorate") {
		t.Errorf("outside of a repository: %q, %v", id, err)
	}
	for _, args := range [][]string{{"init", "-q"}, {"-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-q", "--allow-empty", "-m", "first"}} {
		if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, out)
		}
	}
	if id, err := Commit("HEAD"); err != nil || len(id) < 7 {
		t.Errorf("HEAD: %q, %v; want its short id", id, err)
	}
	for _, name := range []string{"nonsuchcommit", "--all"} {
		if id, err := Commit(name); err == nil || err.Error() != "no such commit: "+name {
			t.Errorf("%s: %q, %v", name, id, err)
		}
	}
}
