//go:build check

package history

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// awaitRecorded waits until the first replica's data directory has at least n observations with an operation.
func awaitRecorded(c *e2ekit.Cluster, op string, n int) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, fmt.Sprint(n, " observations of ", op), func() error {
		if got := len(recordedEvents(c.T, c.Replicas[0].Dir, op)); got < n {
			return fmt.Errorf("there are %d", got)
		}
		return nil
	})
}

// crashWorker starts a worker with an application of the same name and kills it. It waits until the only replica has
// recorded the outage.
func crashWorker(c *e2ekit.Cluster, name string) {
	c.T.Helper()
	c.StartWorker(name, "/"+name).Kill()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the outage of "+name, func() error {
		e2ekit.Get(c.Replicas[0].Traffic, "/"+name+"/", "")
		if !strings.Contains(e2ekit.Run(c.T, "replay", "log", "--op", "UNAVAILABLE", "--dir", c.Replicas[0].Dir), "/"+name) {
			return errors.New("it is not recorded")
		}
		return nil
	})
}

// Every kill follows a write immediately. TestCheckDamagedObservationsLeaveAGap covers a write that is torn.
func TestCheckObservationsSurviveKills(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	dir := c.Replicas[0].Dir
	const kills = 5
	c.StartAll()
	for i := range kills {
		crashWorker(c, fmt.Sprint("w", i))
		c.KillReplica(0)
		c.StartReplica(0)
		awaitRecorded(c, "START", i+2)
	}
	c.StopReplica(0)

	e2ekit.Run(t, "replay", "verify", "--dir", dir)
	report := e2ekit.Run(t, "replay", "report", "--dir", dir)
	t.Log(report)
	rest := e2ekit.Run(t, "replay", "log", "--op", "START,UNAVAILABLE", "--dir", dir)
	_, rest, _ = strings.Cut(rest, "START")
	for i := range kills {
		if want := fmt.Sprintf("\n/w%d: ", i); !strings.Contains(report, want) {
			t.Errorf("the report lacks %q", want)
		}
		var process string
		process, rest, _ = strings.Cut(rest, "START")
		if !strings.Contains(process, fmt.Sprint("/w", i)) {
			t.Errorf("process %d has lost its last observation:\n%s", i, process)
		}
	}
}

func TestCheckDamagedObservationsLeaveAGap(t *testing.T) {
	t.Parallel()
	// Each function damages the file in the record of the first worker's loss, which starts at the offset.
	for name, damage := range map[string]func(content []byte, offset int) []byte{
		"truncated":   func(content []byte, offset int) []byte { return content[:offset] },
		"flipped bit": func(content []byte, offset int) []byte { content[offset] ^= 1; return content },
		"zeroed":      func(content []byte, offset int) []byte { clear(content[offset:]); return content },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
			dir := c.Replicas[0].Dir
			c.StartAll()
			awaitRecorded(c, "START", 1)
			crashWorker(c, "first")
			crashed := time.Now()
			// The last intact record counts for six seconds, and a gap is shown from one second.
			e2ekit.WaitFor(t, e2ekit.Timeout, "a gap", func() error {
				if time.Since(crashed) < 8*time.Second {
					return errors.New("it would be too short")
				}
				return nil
			})
			c.WantOutput("workers remove first", 0)
			c.WantOutput("contexts forget /first", 0)
			c.KillReplica(0)
			files, _ := filepath.Glob(filepath.Join(dir, "observations", "*.obs"))
			content, err := os.ReadFile(files[0])
			c.Must(err)
			c.Must(os.WriteFile(files[0], damage(content, bytes.Index(content, []byte(`"LOST"`))), 0o600))

			c.StartAll()
			crashWorker(c, "second")
			c.StopReplica(0)
			e2ekit.Run(t, "replay", "verify", "--dir", dir)
			for command, texts := range map[string][]string{
				"report": {"Unknown, because no replica was observing", "/second: "},
				"log":    {"UNOBSERVED", "no observations for"},
			} {
				out := e2ekit.Run(t, "replay", command, "--dir", dir)
				t.Log(out)
				for _, text := range texts {
					if !strings.Contains(out, text) {
						t.Errorf("replay %s lacks %q", command, text)
					}
				}
			}
			if starts := recordedEvents(t, dir, "START"); len(starts) != 2 {
				t.Errorf("the starts before and after the damage: %+v", starts)
			}
		})
	}
}
