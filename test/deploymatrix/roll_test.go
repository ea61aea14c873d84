package deploymatrix

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy/roll"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode"
)

const settle = 15 * time.Second

// roll runs `quorate workers roll` with its defaults. After a failure, the operator adds --resume.
func (w *world) roll(ctx context.Context, o *outcome) error {
	d := roll.Deployment{Cluster: rollCluster{w}, Output: o, Application: appid.ID{Path: path}, Parallel: 1, Keep: 1,
		Resume: len(w.state().Rolls()) > 0, Artifacts: strconv.Itoa(o.number),
		Timeout: 5 * time.Minute, Settle: settle, Observe: 4 * settle, DoubtTimeout: 30 * time.Minute}
	_, err := d.Run(ctx)
	return err
}

// rollCluster implements roll.Cluster like the admin API and the CLI.
type rollCluster struct{ *world }

func (w rollCluster) Workers(context.Context) (api.Workers, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	list, _ := w.view().Workers(raftnode.Applied{State: w.table.State()}, nil)
	return list, nil
}

func (w rollCluster) Holds(ctx context.Context) (list []api.Intent, err error) {
	for _, i := range w.state().Intents() {
		h, _ := w.HoldOf(ctx, roll.Target{Worker: string(i.Route)})
		list = append(list, api.Intent{Route: string(i.Route), Hold: *h})
	}
	return list, nil
}

func (w rollCluster) HoldOf(_ context.Context, t roll.Target) (*api.Hold, error) {
	i := w.state().Intent(fsm.JVMRoute(t.Worker))
	if i == nil {
		return nil, nil
	}
	return &api.Hold{Mode: i.Hold.Mode.String(), Reason: i.Hold.Reason}, nil
}

func (w rollCluster) Change(_ context.Context, change roll.Change) (err error) {
	for began := time.Now(); ; pause(time.Second) {
		err = w.withLeader(func() error {
			if change.Action != roll.Hold {
				w.workers[change.Worker].hasDrained = false
			}
			c := fsm.Command{Op: [...]fsm.Op{roll.Drain: fsm.OpDrain, roll.Hold: fsm.OpHold, roll.Release: fsm.OpRelease}[change.Action],
				Origin: fsm.FromOperator, Route: fsm.JVMRoute(change.Worker), Reason: change.Reason}
			if n := w.table.State().Node(c.Route); c.Op != fsm.OpRelease && (n == nil || n.Removed != 0) {
				return roll.ErrAbsent
			}
			if change.Keep > 0 {
				c.SetKeep(change.Keep, w.view().FailedFor(&c))
			}
			if err := w.apply(c); err != nil {
				return fmt.Errorf("%w: %v", roll.ErrRefused, err)
			}
			return nil
		})
		if !change.Patient || !errors.Is(err, roll.ErrRefused) || time.Since(began) > time.Minute {
			return err
		}
	}
}

func (w rollCluster) Rolls(context.Context) (api.Rolls, error) {
	list := api.Rolls{Recorded: true}
	for _, r := range w.state().Rolls() {
		list.Rolls = append(list.Rolls, stateview.RollOf(w.controller.State(), r, w.controller.Verdict(r)))
	}
	return list, nil
}

func (w rollCluster) record(c fsm.Command, err error) error {
	if err != nil {
		return err
	}
	return w.withLeader(func() error { return w.apply(c) })
}

func (w rollCluster) StartRoll(_ context.Context, q api.RollStartRequest) error {
	return w.record(q.Command())
}
func (w rollCluster) UpdateRoll(_ context.Context, q api.RollUpdateRequest) error {
	return w.record(q.Command())
}
func (w rollCluster) EndRoll(_ context.Context, q api.RollEndRequest) error {
	return w.record(q.Command())
}

func (w rollCluster) AwaitDrain(ctx context.Context, t roll.Target, _ time.Time) error {
	return w.await(ctx, func() bool {
		x := w.workers[t.Worker]
		x.hasDrained = w.isIdle(x)
		return x.hasDrained
	})
}

func (w *world) isIdle(x *worker) bool {
	return len(x.inFlight) == 0 && time.Since(x.lastUsed) >= sessionTimeout
}

func (w rollCluster) AwaitRequests(ctx context.Context, t roll.Target) error {
	return w.await(ctx, func() bool { return len(w.workers[t.Worker].inFlight) == 0 })
}

func (w rollCluster) Update(_ context.Context, target api.RollWorker) error {
	w.mu.Lock()
	w.current.lastUpdate = time.Now()
	w.deploy(w.workers[target.Route])
	w.mu.Unlock()
	pause(time.Second)
	return nil
}

func (w rollCluster) AwaitReady(ctx context.Context, workers []string, _ map[string]string, timeout time.Duration) ([]string, error) {
	if len(workers) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+settle)
	defer cancel()
	lastUnready := time.Now()
	err := w.await(ctx, func() bool {
		if _, why := w.table.UnreadyOf(fsm.JVMRoute(workers[0]), appid.ID{Path: path}, true); why != "" || !w.workers[workers[0]].isUp {
			lastUnready = time.Now()
		}
		return time.Since(lastUnready) >= settle
	})
	if err != nil {
		return nil, fmt.Errorf("%s is not ready: %w", workers[0], err)
	}
	return workers, nil
}
