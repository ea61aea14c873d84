package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// runOperator simulates an operator until the workload stops. It briefly drains or holds one worker
// at a time, and occasionally changes a setting.
func (l *localRunner) runOperator(ctx context.Context) {
	rng := rand.New(rand.NewPCG(l.Seed, 2000))
	began := time.Now()
	for n := 0; l.workload.AwaitDue(began, 2*n, 1); n++ {
		route := fmt.Sprintf("w%d", 1+rng.IntN(l.Workers))
		switch rng.IntN(4) {
		case 0:
			status := 404 + 6*rng.IntN(2)
			l.sendOperatorCommand(ctx, rng, fmt.Sprintf("set shared.no_context_status=%d", status), http.MethodPost, "/api/v1/settings",
				fmt.Sprintf(`{"shared": {"no_context_status": %d}}`, status))
		case 1:
			l.suspendBriefly(ctx, rng, "hold", route, "/shop")
		case 2:
			l.suspendBriefly(ctx, rng, "hold", route, "")
		case 3:
			l.suspendBriefly(ctx, rng, "drain", route, "")
		}
	}
}

// suspendBriefly drains or holds a worker, or one of its applications, and releases it shortly
// afterwards.
func (l *localRunner) suspendBriefly(ctx context.Context, rng *rand.Rand, intent, route, app string) {
	body := fmt.Sprintf(`{"context": %q, "reason": "jepsen-lite"}`, app)
	what := strings.TrimSpace(route + " " + app)
	l.sendOperatorCommand(ctx, rng, intent+" "+what, http.MethodPost, "/api/v1/workers/"+route+"/"+intent, body)
	syncutil.Sleep(ctx, time.Duration(200+rng.IntN(800))*time.Millisecond)
	// Release the worker even if the command was not acknowledged, because it may have taken
	// effect. The timeout lets the run end if the cluster never recovers.
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	for !l.sendOperatorCommand(ctx, rng, "release "+what, http.MethodPost, "/api/v1/workers/"+route+"/release", body) {
		if syncutil.Sleep(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
}

// sendOperatorCommand sends an admin request to a random replica, records it, and reports whether
// it was acknowledged.
func (l *localRunner) sendOperatorCommand(ctx context.Context, rng *rand.Rand, what, method, path, body string) bool {
	r := l.replicas[rng.IntN(len(l.replicas))]
	o := history.Operation{Kind: history.Order, Who: "operator", What: what, Via: r.Name, Began: time.Now(), Outcome: history.OK}
	err := r.Order(ctx, method, path, body)
	if refused, said := errors.AsType[*localcluster.Refusal](err); said {
		o.Outcome, o.Note = history.Refused, refused.Error()
	} else if err != nil {
		o.Outcome, o.Note = history.Unknown, err.Error()
	}
	o.Ended = time.Now()
	l.record.Add(o)
	return o.Outcome == history.OK
}
