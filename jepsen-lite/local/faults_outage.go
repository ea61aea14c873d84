package local

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/proxy"
)

// outageFaults make an application unavailable for so long that the replicas must record it.
var outageFaults = []Fault{
	{Name: "outage", Text: "the only worker of an application crashes, and restarts after 45 s", inject: (*localRunner).crashSoleWorker},
	{Name: "outage-and-fault", Text: "the same for 65 s, while replicas are killed, suspended or partitioned",
		inject: (*localRunner).disturbDuringOutage, unsupported: requireNetwork},
}

const (
	// failureTime exceeds the detection delay even for clients that request the application only every other second.
	failureTime = observation.DetectionDelay + 5*time.Second
	// outageLength lets requests first wait for the worker, and then fail.
	outageLength = proxy.DefaultWaitWorker + failureTime
)

func (l *localRunner) crashSoleWorker(ctx context.Context) (string, error) {
	return feature.Solo, l.duringOutage(ctx, outageLength, doNothing)
}

// disturbDuringOutage injects another fault at the start of an outage. The outage is longer than usual,
// so that a replica that restarts must record it too.
func (l *localRunner) disturbDuringOutage(ctx context.Context) (who string, err error) {
	faults := []func(context.Context) (string, error){l.killLeader, l.killAll, l.freezeReplica, l.cutLeader, l.cutAll}
	err = l.duringOutage(ctx, outageLength+failureTime, func() (err error) {
		who, err = faults[l.rng.IntN(len(faults))](ctx)
		return err
	})
	return who, err
}

// duringOutage crashes the worker of feature.Solo and calls the function. It restarts the worker once that has been
// down for the given time.
func (l *localRunner) duringOutage(ctx context.Context, length time.Duration, meanwhile func() error) error {
	defer l.pauseOperator(ctx)()
	old := l.others[slices.IndexFunc(l.others, func(w *worker) bool { return w.spec.App == feature.Solo })]
	crashed := time.Now()
	old.crash()
	disturbed := errors.Join(meanwhile(), syncutil.Sleep(ctx, length-time.Since(crashed)))
	w, err := l.replaceWorker(old, workerStart{})
	if err == nil {
		l.awaitReturn(ctx, crashed, w)
	}
	return errors.Join(disturbed, err)
}

// saveReplay saves what `quorate replay log` shows about outages. The replicas must have stopped.
func (l *localRunner) saveReplay(ctx context.Context) error {
	ops := []string{observation.Unavailable, observation.Available, observation.Start, observation.Shutdown, observation.Unobserved}
	args := []string{"replay", "log", "--observations", "--op", strings.Join(ops, ","), "-o", "json"}
	for _, r := range l.replicas {
		args = append(args, "--dir", r.Dir)
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, l.Program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("quorate replay log: %w: %s", err, &stderr)
	}
	return os.WriteFile(filepath.Join(l.Dir, history.ReplayFile), out, 0o644)
}
