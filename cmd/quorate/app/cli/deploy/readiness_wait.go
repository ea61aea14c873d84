package deploy

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// A readinessWait waits until workers can accept new sessions on every replica.
type readinessWait struct {
	g          *cmdutil.Globals
	path       string            // "" means all of a worker's applications
	aliases    map[string]string // by worker: selects one of its sites at the path
	ifReleased bool              // a worker's drains do not count
	settle     time.Duration     // how long a worker must stay ready
	timeout    time.Duration
	elapsed    time.Duration // the part of the timeout that has passed before the wait

	// staysOut is optional, and ends the wait for a worker that is not meant to become ready.
	staysOut func(now *api.Readiness, workers []api.Worker) bool
}

// run calls ready for each worker as soon as it is ready or stays out, with the API response.
func (r *readinessWait) run(ctx context.Context, workers []string, ready func(worker string, now *api.Readiness, raw []byte) error) error {
	p := textfmt.NewProgress(r.g.Stderr)
	defer p.End()
	readySince := map[string]time.Time{}
	for began := time.Now().Add(-r.elapsed); ; {
		var left, reasons []string
		settling := false
		listed := sync.OnceValue(func() []api.Worker {
			list, _ := r.g.Client.Workers(ctx) // after an error, the next round tries again
			return list.Workers
		})
		for _, name := range workers {
			now, raw, err := api.GetWorkerReadiness.Call(ctx, r.g.Client, api.ReadinessRequest{Route: name, Context: r.path, Alias: r.aliases[name], IfReleased: r.ifReleased})
			why := now.Why()
			switch {
			case err != nil && (ctx.Err() != nil || !client.IsTransient(err)):
				return fmt.Errorf("wait for %s: %w", name, err)
			case err != nil:
				why = err.Error()
				fallthrough
			case !now.Ready && (r.staysOut == nil || !r.staysOut(&now, listed())):
				delete(readySince, name)
			default:
				readySince[name] = cmp.Or(readySince[name], time.Now())
				if time.Since(readySince[name]) < r.settle {
					why = "ready, and must stay so for " + textfmt.Duration(r.settle)
					settling = true
					break
				}
				p.End()
				if len(now.Silent) > 0 {
					r.g.PrintWarning("no response from " + strings.Join(now.Silent, ", ") + ", which may not be able to use " + name)
				}
				if err := ready(name, &now, raw); err != nil {
					return err
				}
				continue
			}
			left, reasons = append(left, name), append(reasons, name+": "+why)
		}
		if workers = left; left == nil {
			return nil
		}
		if took := time.Since(began); took >= r.timeout && (!settling || took >= r.timeout+r.settle) {
			return fmt.Errorf("not ready after %s: %s", textfmt.Duration(r.timeout), textfmt.Some(reasons, 3))
		}
		p.Say("waiting for %s", textfmt.Some(reasons, 3))
		if err := syncutil.Sleep(ctx, 500*time.Millisecond); err != nil {
			return err
		}
	}
}
