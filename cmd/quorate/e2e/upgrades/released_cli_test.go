//go:build check

package upgrades

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// A releasedCommand is a command line, with its exit code and a part of its output.
// Words that start with @ are files in a temporary directory.
type releasedCommand struct {
	line string
	code int
	says string
}

// releasedCommands run in order. They cover every command that calls the admin API.
var releasedCommands = []releasedCommand{
	{"health --joined", 0, "ok"},
	{"health --live", 0, "ok"},
	{"status --wait 60s", 0, "Healthy"},
	{"status -o json", 0, `"healthy":true`},
	{"replicas", 0, "3 voters"},
	{"workers", 0, "w2"},
	{"workers --at now", 0, "w2"},
	{"workers nobody", 1, "known names: w1, w2"},
	{"contexts", 0, "/shop"},
	{"why http://localhost/shop/ --cookie JSESSIONID=a.w2 --client 192.0.2.1 --port 80", 0, "w2"},
	{"why --id unknown", 1, "no replica has a request"},
	{"requests --context /shop --status 2xx --since 10m --limit 5", 0, "/shop/"},
	{"requests --top count", 0, "/shop/"},
	{"floating-ips", 0, "No floating IP addresses"},
	{"floating-ips move 192.0.2.10", 1, "Run `quorate floating-ips"},
	{"certificates", 0, "No certificates"},
	{"certificates renew shop.example", 1, "not in shared.acme.hosts"},
	{"certificates rotate-account-key", 1, "no ACME account"},
	{"backup @backup", 0, "2 workers"},

	{"drain w1 --keep 2 --dry-run", 1, "w1"},
	{"drain w1 --idle 0s --reason update", 0, "w1 drained"},
	{"workers w1", 0, "update"},
	{"hold w1 --context /shop --alias localhost", 0, "held"},
	{"release w1 --wait", 0, "accepts new sessions"},
	{"drain --context /shop --no-wait", 0, "on all workers"},
	{"hold --context /shop --page-text Soon", 0, "clients receive 503"},
	{"release --context /shop", 0, "released"},
	{"workers weight w1 0%", 0, "weight of 0%"},
	{"workers weight w1 100%", 0, "weight of 100%"},
	{"workers roll --context /shop --dry-run -- true", 0, "w1, w2"},
	{"workers roll --context /shop --idle 0s --settle 0s -- true", 0, "to 2 workers"},
	{"workers add api --url http://127.0.0.1:1 --context /api --alias localhost --affinity-cookie ROUTE", 0, "api added"},
	{"workers add api --url http://127.0.0.1:1 --context /api --replace", 0, "api changed"},
	{"workers remove api", 0, "api removed"},
	{"contexts forget /gone", 1, "no outage"},

	{"rollout start /shop --to-workers w2 --manual --steps 50,100 --no-wait", 0, "Rollout of /shop"},
	{"rollout pause /shop", 0, "paused"},
	{"rollout resume /shop", 0, "running"},
	{"rollout promote /shop", 0, "step"},
	{"rollout status", 0, "w2"},
	{"rollout rollback /shop", 0, "rolled back"},
	{"rollout finish /shop", 0, "finished"},

	{"config apply @shared.yaml --dry-run", 3, "404 -> 410"},
	{"config apply @shared.yaml --prune --reason gone", 0, "Applied at index"},
	{"config apply @shared.yaml", 0, "No change."},
	{"config apply @shared.yaml --if-index INDEX", 1, "` shows the author"},
	{"config print --cluster", 0, "no_context_status: 410"},
	{"config history --diff --limit 1", 0, "gone"},
	{"config revert --to INDEX --yes", 0, "410 -> 404"},
	{"workers weight w1 50%", 0, "weight of 50%"}, // the restore undoes this, but not the rollout
	{"restore @backup --yes", 0, "Restored at index"},
	{"events --since 1h --op DRAIN --worker w1", 0, "update"},

	{"tokens add ci --role view --expires 1d -o json", 0, `"token":"`},
	{"tokens list", 0, "ci"},
	{"tokens revoke ci", 0, "Revoked ci"},
	{"upgrade finalize", 0, "log schema"},
	{"reload", 0, "Configuration reloaded"},
	{"reload --logs", 0, "Log files reopened"},
	{"doctor --bundle @bundle.tar.gz", 0, "written"},
	{"init", 1, "cluster"},
	{"replicas transfer lb2", 0, "lb2"},
	{"replicas remove nobody", 1, "the replicas are"},
	{"replicas remove lb3", 0, "lb3 removed"},
}

// The CLI of the previous release works with this server, and this CLI with a server of that release.
func TestCheckUpgradeKeepsCommandsWorking(t *testing.T) {
	t.Parallel()
	previous := e2ekit.BuildCommit(t, previousRelease)
	t.Run("previous CLI", func(t *testing.T) { runReleasedCommands(t, previous, true) })
	t.Run("previous server", func(t *testing.T) { runReleasedCommands(t, previous, false) })
}

func runReleasedCommands(t *testing.T, released string, upgradeServers bool) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Program: released})
	c.StartAll()
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0)
	cli := e2ekit.Binary
	if upgradeServers { // without finalizing, after which the released CLI could not verify a backup
		cli = released
		for i := range c.Replicas {
			c.RestartWith(i, func(cmd *exec.Cmd) { cmd.Path = e2ekit.Binary })
		}
	}
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	if _, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/shop/", ""); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	c.WriteFile(filepath.Join(dir, "shared.yaml"), "shared: {no_context_status: 410}\n")
	index := strconv.FormatUint(c.Status(0).Replica.AppliedIndex, 10)

	for _, command := range releasedCommands {
		args := strings.Fields(strings.ReplaceAll(command.line, "INDEX", index))
		for i, word := range args {
			if name, isFile := strings.CutPrefix(word, "@"); isFile {
				args[i] = filepath.Join(dir, name)
			}
		}
		cmd := exec.Command(cli, args...)
		cmd.Env = append(cmd.Environ(), "QUORATE_ADDR="+c.Replicas[0].Admin)
		output, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != command.code || !strings.Contains(string(output), command.says) {
			t.Errorf("%s: %v, want exit code %d and %q:\n%s", command.line, err, command.code, command.says, output)
		}
	}
	t.Logf("figure: %d command lines", len(releasedCommands))
}
