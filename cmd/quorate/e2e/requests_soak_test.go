//go:build soak

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

func TestSoakOneFailureAmongMillion(t *testing.T) {
	c := e2ekit.StartCluster(t)
	c.StartWorker("w2", "/shop")
	c.StartRawWorker("raw", "/raw")
	id, r := failOnce(c), c.Replicas[2]
	e2ekit.DialMany(t, 16, r.Traffic, nil).Do(t, 1_000_000, e2ekit.Request("GET", "/raw/bytes/10", nil), 10)
	timed := func(limit time.Duration, command string, texts ...string) {
		start := time.Now()
		wantOutput(c, command, 0, texts...)
		took := time.Since(start)
		if t.Logf("figure: %s: %s", command, took.Round(time.Millisecond)); took > limit {
			t.Errorf("%s took %s, want at most %s", command, took, limit)
		}
	}
	timed(time.Second, "why "+id, timedOutOnW2...)
	timed(time.Second, "requests --status 5xx", id, " w2 ", "timed out")

	// Surround the real lines with 1 GB of others: an hour before them, and an hour after them.
	c.StopReplica(2)
	real, err := os.ReadFile(r.AccessLog)
	c.Must(err)
	f, err := os.Create(r.AccessLog)
	c.Must(err)
	w := bufio.NewWriter(f)
	pad := func(from time.Time) {
		for i := range 1_300_000 {
			fmt.Fprintf(w, `{"time":%q,"path":"/%0200d","status":200,"duration":0.001,"request_id":"%026d"}`+"\n", from.Add(time.Duration(i)*time.Millisecond).Format(time.RFC3339Nano), i, i)
		}
	}
	pad(time.Now().Add(-time.Hour))
	w.Write(real)
	pad(time.Now())
	c.Must(errors.Join(w.Flush(), f.Sync()))
	size, _ := f.Seek(0, io.SeekCurrent)
	f.Close()
	if t.Logf("figure: the access log has %d bytes", size); size < 1e9 {
		t.Error("the access log is too small")
	}
	c.StartReplica(2)
	c.AwaitHealthy(0, 1, 2)
	timed(2*time.Second, "why "+id, append(timedOutOnW2[:5:5], "access log of lb3")...)
}
