package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// operate is an operator at work, until the lab stops: one worker after the other is drained or held
// for a moment, and now and then a setting changes.
func (l *lab) operate(ctx context.Context) {
	fate := rand.New(rand.NewPCG(l.Seed, 2000))
	began := time.Now()
	for n := 0; l.next(began, 2*n, 1); n++ {
		route := fmt.Sprintf("w%d", 1+fate.IntN(l.Workers))
		switch fate.IntN(4) {
		case 0:
			status := 404 + 6*fate.IntN(2)
			l.order(ctx, fate, fmt.Sprintf("set shared.no_context_status=%d", status), http.MethodPost, "/api/v1/settings",
				fmt.Sprintf(`{"shared": {"no_context_status": %d}}`, status))
		case 1:
			l.takeOut(ctx, fate, "hold", route, "/shop")
		case 2:
			l.takeOut(ctx, fate, "hold", route, "")
		case 3:
			l.takeOut(ctx, fate, "drain", route, "")
		}
	}
}

// takeOut drains or holds a worker, or one application of it, for a moment.
func (l *lab) takeOut(ctx context.Context, fate *rand.Rand, intent, route, app string) {
	body := fmt.Sprintf(`{"context": %q, "reason": "jepsen-lite"}`, app)
	what := strings.TrimSpace(route + " " + app)
	l.order(ctx, fate, intent+" "+what, http.MethodPost, "/api/v1/workers/"+route+"/"+intent, body)
	syncutil.Sleep(ctx, time.Duration(200+fate.IntN(800))*time.Millisecond)
	// Even if nobody acknowledged the order: it may have happened. If the cluster never comes back, the run
	// must end all the same.
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	for !l.order(ctx, fate, "release "+what, http.MethodPost, "/api/v1/workers/"+route+"/release", body) {
		if syncutil.Sleep(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
}

// order tells any replica to do something, and says whether that was acknowledged.
func (l *lab) order(ctx context.Context, fate *rand.Rand, what, method, path, body string) bool {
	r := l.replicas[fate.IntN(len(l.replicas))]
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
