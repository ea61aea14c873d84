package health

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/restartgate"
)

func TestUnobservedWorkerIsUncheckedUntilMoreIsKnown(t *testing.T) {
	type view struct{ isUsed, isChecked, isReachable, isAwaited, isLogged bool }
	for name, c := range map[string]struct {
		then func(*Worker, *time.Time)
		want view
	}{
		"no news": {func(*Worker, *time.Time) {}, view{isReachable: true}},
		"STATUS at a peer": {func(w *Worker, now *time.Time) {
			w.RecordStatus(restartgate.Status{Last: now.Add(-time.Hour), Cadence: restartgate.Periodic})
		}, view{isUsed: true, isChecked: true, isReachable: true}},
		"STATUS":  {func(w *Worker, _ *time.Time) { w.CheckAfterStatus(t.Context()) }, view{isUsed: true, isChecked: true, isReachable: true}},
		"refusal": {func(w *Worker, _ *time.Time) { w.Suspect(syscall.ECONNREFUSED) }, view{isChecked: true, isLogged: true}},
		"timeout": {func(w *Worker, _ *time.Time) { w.Suspect(os.ErrDeadlineExceeded) }, view{isChecked: true, isLogged: true}},
		"overdue": {func(w *Worker, now *time.Time) {
			*now = now.Add(restartgate.MaxWait)
			w.Check(t.Context())
		}, view{isChecked: true, isAwaited: true, isLogged: true}},
	} {
		var log bytes.Buffer
		checker, now := newChecker(t, Settings{Probe: "tcp"}), time.Unix(1e9, 0)
		checker.Now, checker.Log = func() time.Time { return now }, slog.New(slog.NewTextHandler(&log, nil))
		w := register(t, checker, "ajp", listen(t, func(net.Conn) {}))
		w.RecordStatus(restartgate.Status{Cadence: restartgate.Periodic})
		w.RecordUnobserved()
		w.Check(t.Context())
		c.then(w, &now)
		isReachable, err := w.Reachable()
		got := view{!w.node.Suspect(), w.Checked(), isReachable, errors.Is(err, ErrAwaitingStatus), strings.Contains(log.String(), "reachable")}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
