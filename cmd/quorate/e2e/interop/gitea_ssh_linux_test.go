//go:build check

package interop

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// With the recipe, a user adds a key over HTTPS, and clones and pushes over SSH through each replica.
func TestCheckGiteaRecipeClonesOverSSH(t *testing.T) {
	testenv.SkipIfShort(t) // the short forms need only Debian, which has no Gitea
	k := &productScenario{productCluster: startProductCluster(t, "", giteaRecipe)}
	gitea := k.newGitea()
	gitea.start()
	k.waitStatus(gitea, http.StatusOK)
	k.AwaitWorkersUp("git1", "git1-ssh")

	dir := t.TempDir()
	run := func(program string, args ...string) string {
		t.Helper()
		ctx, cancel := e2ekit.TimeoutContext()
		defer cancel()
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_SSH_COMMAND=ssh -F /dev/null -i "+dir+"/key -o IdentitiesOnly=yes -o IdentityAgent=none "+
			"-o BatchMode=yes -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile="+dir+"/known_hosts")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %q: %v\n%s", program, args, err, out)
		}
		return string(out)
	}
	run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key")
	key, err := os.ReadFile(filepath.Join(dir, "key.pub"))
	k.Must(err)
	k.createInGitea("/user/keys", map[string]any{"title": "test", "key": string(key)})
	url := k.createInGitea("/user/repos", map[string]any{"name": "notes", "private": true, "auto_init": true})["ssh_url"]
	if url != "ssh://git@git.example:2222/alice/notes.git" {
		t.Fatalf("Gitea shows the URL %v", url)
	}

	previous := "Initial commit"
	for i, r := range k.Replicas {
		run("git", "clone", strings.Replace(url.(string), "git.example:2222", k.ssh[i], 1), r.Name)
		if got := run("git", "-C", r.Name, "log", "-1", "--format=%s"); strings.TrimSpace(got) != previous {
			t.Errorf("%s: the last commit is %q, want %q", r.Name, got, previous)
		}
		previous = "through " + r.Name
		run("git", "-C", r.Name, "-c", "user.name=alice", "-c", "user.email=alice@git.example", "commit", "--allow-empty", "-m", previous)
		run("git", "-C", r.Name, "push")
	}
}

// createInGitea creates an object with Gitea's API, and returns it.
func (k *productScenario) createInGitea(path string, object map[string]any) (created map[string]any) {
	body, err := json.Marshal(object)
	k.Must(err)
	request, err := http.NewRequest(http.MethodPost, "https://git.example/api/v1"+path, bytes.NewReader(body))
	k.Must(err)
	request.SetBasicAuth(productUser, productPassword)
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := k.newClient(0).Do(request)
	k.Must(err)
	defer response.Body.Close()
	k.Must(json.NewDecoder(response.Body).Decode(&created))
	if response.StatusCode != http.StatusCreated {
		k.t.Fatalf("%s: %s %v", path, response.Status, created)
	}
	return created
}
