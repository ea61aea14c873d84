package e2ekit

import (
	"fmt"
	"regexp"
)

// InfoCounters matches the counters in an INFO response, which are local to each replica.
var InfoCounters = regexp.MustCompile(`(Elected|Read|Transfered|Connected): \d+`)

// CheckSameState checks that the running replicas have the same state hash at the same index, and
// the same INFO output apart from local counters.
func (c *Cluster) CheckSameState() {
	c.T.Helper()
	var infos []string
	WaitFor(c.T, Timeout, "equal indexes", func() error {
		infos = nil
		index, hash := uint64(0), ""
		for i, r := range c.Replicas {
			if !r.Running() {
				continue
			}
			infos = append(infos, InfoCounters.ReplaceAllString(c.Info(i), "$1: -"))
			s, err := c.TryStatus(i)
			switch {
			case err != nil:
				return err
			case len(s.Replica.StateHash) != 32:
				c.T.Fatalf("%s: state hash %q", r.Name, s.Replica.StateHash)
			case hash == "":
				index, hash = s.Replica.AppliedIndex, s.Replica.StateHash
			case s.Replica.AppliedIndex != index:
				return fmt.Errorf("%s is at %d, another at %d", r.Name, s.Replica.AppliedIndex, index)
			case s.Replica.StateHash != hash:
				c.T.Fatalf("index %d: %s has state %s, another %s", index, r.Name, s.Replica.StateHash, hash)
			}
		}
		c.T.Logf("figure: INFO of %d bytes equal on %d replicas but for counters: %v; state %s at index %d on all", len(infos[0]), len(infos), allEqual(infos), hash, index)
		return nil
	})
	if !allEqual(infos) {
		c.T.Errorf("INFO differs:\n%s", infos)
	}
}

func allEqual(s []string) bool {
	for _, x := range s {
		if x != s[0] {
			return false
		}
	}
	return true
}
