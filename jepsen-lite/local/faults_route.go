package local

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// routeFaults start a worker under a route that is registered differently.
var routeFaults = []Fault{
	{Name: "replace-worker", Text: "a worker is suspended and replaced on another port; it then resumes and undeploys",
		inject: (*localRunner).replaceFrozenWorker, unsupported: requireOneVersion},
	{Name: "duplicate-worker", Text: "a second instance with a running worker's route and other applications starts on the same host, and stops",
		inject: (*localRunner).duplicateWorker, unsupported: requireOneVersion},
	{Name: "reconfigure-leaderless", Text: "two workers restart with other settings while a majority of the replicas is down",
		inject: (*localRunner).reconfigureWithoutQuorum, unsupported: requireOneVersion},
}

func (l *localRunner) replaceFrozenWorker(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	old, began := l.randomShopWorker(), time.Now()
	old.Freeze()
	defer old.Kill()
	holder, err := l.replaceWorker(old, workerStart{})
	if err != nil {
		return old.Name, err
	}
	err = l.awaitRoutable(ctx, holder)
	old.Thaw()
	l.record.Add(history.Operation{Kind: history.Down, Who: old.Name, Began: began, Ended: time.Now()})

	syncutil.Sleep(ctx, l.randomDuration(0, 2*l.statusPeriod()))
	_ = old.MCMP.Undeploy(ctx, "", old.spec.App) // like a container, it proceeds whatever the replicas reply
	// A shutdown would remove the whole worker, and the holder's next registration would hide any damage.
	old.Freeze()
	l.recordHolder(ctx, holder)
	return old.Name, err
}

func (l *localRunner) duplicateWorker(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	holder := l.randomShopWorker()
	// The holder gets an application that the duplicate lacks. Its next status period repairs a failed message.
	_ = holder.MCMP.Deploy(ctx, "", releasePath)
	holder.release = releasePath
	defer func() {
		_ = holder.MCMP.Undeploy(ctx, "", releasePath)
		holder.release = ""
	}()
	// With a common application, the duplicate removes single contexts. Otherwise it removes the whole worker.
	spec := holder.spec
	if l.rng.IntN(2) == 0 {
		spec.App = sites.DuplicatePath
	}
	duplicate, err := l.newWorker(spec, holder.named, workerStart{})
	if err != nil {
		return holder.Name, err
	}
	duplicate.Register()
	err = syncutil.Sleep(ctx, l.randomDuration(l.statusPeriod()/2, 4*l.statusPeriod()))
	shutDown(ctx, duplicate)
	l.recordHolder(ctx, holder)
	return holder.Name, err
}

func (l *localRunner) reconfigureWithoutQuorum(ctx context.Context) (string, error) {
	return l.restartLeaderless(ctx, func(w *worker, start *workerStart) { start.hasOtherSettings = !w.hasOtherSettings })
}

// recordHolder compares the holder of a route with its registration on every replica.
func (l *localRunner) recordHolder(ctx context.Context, w *worker) {
	sites.RecordHolder(ctx, l.record, l.statusPeriod(), func() []sites.Belief { return l.compareBeliefs(ctx, []*worker{w}) })
}
