//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// upgradeHostConfig is the configuration file of host n, which has the address 127.0.0.n.
const upgradeHostConfig = `replica: {name: lb%[1]d, data_dir: %[2]s/lb%[1]d/data}
traffic: {listeners: ["127.0.0.%[1]d:8080"]}
mcmp: {listeners: ["127.0.0.%[1]d:6666"]}
admin: {address: "127.0.0.%[1]d:7302", tokens_file: %[2]s/tokens}
cluster:
  address: 127.0.0.%[1]d:7300
  gossip_address: 127.0.0.%[1]d:7301
  join: [127.0.0.1, 127.0.0.2, 127.0.0.3]
  secret_file: %[2]s/secret
  bootstrap_expect: 3
`

// sudoStandIn runs a command with the directory $HOST in the place of /etc/quorate.
const sudoStandIn = `exec $(echo "$@" | sed "s,/etc/quorate,$HOST,")`

// aptStandIn installs its last argument, which is a binary, and restarts the replica of $HOST. The
// replica holds a lock until it exits.
const aptStandIn = `for package; do :; done
ln -sf "$PWD/$package" $HOST/quorate
[ ! -f $HOST/pid ] || kill $(cat $HOST/pid)
exec 9>$HOST/lock
flock 9
$HOST/quorate serve --config $HOST/quorate.yaml >$HOST/log 2>&1 &
echo $! >$HOST/pid`

func TestGuideUpgrades(t *testing.T) {
	// The first call builds the release, outside the namespaces. The call inside them finds it in the cache.
	previous := e2ekit.BuildCommit(t, e2ekit.Schema10Release)
	followTutorial(t, "upgrades.md", func(r *reader) {
		// The page shows the versions of releases, whereas these binaries report those of development builds.
		r.page = strings.NewReplacer("runs 0.9.0", "runs 0.9.0...", "runs 0.10.0", "runs ...").Replace(r.page)
		r.blocks = r.codeBlocks("sh") // including those with sudo
		r.run("export QUORATE_TOKEN_FILE", 0, "")
		startPreviousRelease(r, previous)

		logIn(r, 1)
		r.runAsShown("sudo bin/quorate config check", 0)
		r.awaitAsShown("quorate backup", 0)
		r.awaitAsShown("quorate status", 0)

		upgrade := r.take("sudo apt install ./quorate_")
		r.expect(upgrade, "", 0, r.outputAfter(upgrade))
		r.expect("quorate upgrade finalize", "", 1, `lb2 runs version 0\.9\.0.*: upgrade it first`)
		rollBack := r.take("sudo apt install --allow-downgrades")
		r.expect(rollBack, "", 0, r.outputAfter(rollBack))
		r.expect("quorate version", "", 0, `^quorate 0\.9\.0`)

		for n := 1; n <= 3; n++ {
			logIn(r, n)
			r.expect(upgrade, "", 0, "Healthy: 3/3 voters")
		}
		r.awaitAsShown("quorate status", 0)
		r.runAsShown("quorate upgrade finalize", 0)

		r.expect("./PREVIOUS.deb backup after-upgrade.qb", "", 1, "unknown schema version")
		r.expect("apt install ./PREVIOUS.deb", "", 0, "")
		r.expect("cat $HOST/log", "cat $HOST/log", 0, r.output("The data was written"))
		logIn(r, 1)
		r.expect("quorate status --wait 1s", "quorate status --wait 1s", 3, "Do not stop another voter")
	})
}

// startPreviousRelease starts three replicas that require a token, and a worker.
func startPreviousRelease(r *reader, binary string) {
	r.install("bin/sudo", sudoStandIn)
	r.install("bin/apt", aptStandIn)
	r.must(exec.Command("install", "-m", "755", binary, filepath.Join(r.home, "PREVIOUS.deb")).Run())
	r.expect(`ln -s bin/quorate quorate_new.deb
mkdir lb1 lb2 lb3
quorate secret --out secret
umask 077
quorate tokens generate ops --role admin --out ops.token >tokens`, "", 0, "")
	for n := 1; n <= 3; n++ {
		r.save(fmt.Sprintf("lb%d/quorate.yaml", n), fmt.Sprintf(upgradeHostConfig, n, r.home))
		logIn(r, n)
		r.expect("apt install ./PREVIOUS.deb", "", 0, "")
	}
	r.expect("quorate status --wait 60s", "", 0, "3/3 voters")
	r.start("quorate demo worker --name app-1 --period 1s --mcmp 127.0.0.1,127.0.0.2,127.0.0.3")
}

// logIn directs the following commands to host n: to its files, its installed binary and its replica.
func logIn(r *reader, n int) {
	r.expect(fmt.Sprintf("export HOST=$HOME/lb%[1]d PATH=$HOME/lb%[1]d:$PATH QUORATE_ADDR=127.0.0.%[1]d", n), "", 0, "")
}
