package e2ekit

import (
	"os/exec"
	"testing"

	"github.com/quorate/quorate/test/buildcache"
)

// The commits of the releases with log schemas 3 to 10.
const (
	Schema3Release  = "f7d874a"
	Schema4Release  = "aae61c32"
	Schema5Release  = "5d20e660"
	Schema6Release  = "8dcfc431"
	Schema7Release  = "4aabe41d"
	Schema8Release  = "335a40dc"
	Schema9Release  = "967acdf1"
	Schema10Release = "eed4144d"
)

// A Release is a released version, which tests build from the Git history.
type Release struct{ Version, Commit string }

// Releases lists the releases that the checkout is tested beside, oldest first.
var Releases = []Release{
	{"0.4.0", Schema5Release},
	{"0.5.0", Schema6Release},
	{"0.6.0", Schema7Release},
	{"0.7.0", Schema8Release},
	{"0.8.0", Schema9Release},
	{"0.9.0", Schema10Release},
}

// BuildCommit builds quorate from the Git history, once on each host, and returns the path of the
// binary.
func BuildCommit(t testing.TB, commit string) string {
	t.Helper()
	binary, err := buildcache.Commit(t.Context(), commit)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// UpgradeReplica restarts replica i with the binary under test.
func (c *Cluster) UpgradeReplica(i int) { c.RestartWith(i, nil) }

// RestartWith restarts replica i, and waits until the cluster is healthy. binary selects the
// program, and nil means the binary under test.
func (c *Cluster) RestartWith(i int, binary func(*exec.Cmd)) {
	c.Replicas[i].Command = binary
	c.StopReplica(i)
	c.StartReplica(i)
	c.AwaitHealthy(0, 1, 2)
}
