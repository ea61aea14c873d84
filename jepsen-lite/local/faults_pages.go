package local

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// pageFaults harm clients while every registered worker is reachable and passes its probes.
var pageFaults = []Fault{
	{Name: "broken-pages", Text: "for 75 s, six applications fail, hang, stall in the body, cut off their responses, or are undeployed immediately or after a long stop",
		inject: (*localRunner).breakPages, unsupported: requireOneVersion},
}

const (
	// brokenPagesLength exceeds the time in which status must report an application that hangs.
	brokenPagesLength = 75 * time.Second
	// longStop exceeds the time in which status must report errors. Any gap in that report is then a
	// violation, also when the undeployment turns 503 into 404.
	longStop = 30 * time.Second
	// visitorPatience is how long the visitors of those applications wait for a whole response.
	visitorPatience = 5 * time.Second
)

// breakPages adds an application for each kind of harm, so that they share the wait. Each serves its
// visitors at first.
func (l *localRunner) breakPages(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	who = "six applications"
	versions := []version{"undeployed", "stopped", failingVersion, hangingVersion, stallingVersion, truncatingVersion}
	var running []*worker
	defer func() { err = errors.Join(err, l.removePortals(ctx, running)) }()
	for _, v := range versions {
		w, err := l.newWorker(feature.Worker{Name: string(v) + "1", App: "/" + string(v)}, false, workerStart{})
		if err != nil {
			return who, err
		}
		w.Register()
		running = append(running, w)
	}
	if err := l.awaitRoutable(ctx, running...); err != nil {
		return who, err
	}
	for _, w := range running {
		defer l.startVisitors(ctx, feature.Host, w.spec.App, 2*len(l.replicas), visitorPatience)()
	}
	for _, w := range running[2:] { // served style sheets must not hide the broken pages
		defer l.startVisits(ctx, feature.Host, w.spec.App+"/"+styleSheet, len(l.replicas), visitorPatience)()
	}
	syncutil.Sleep(ctx, 3*time.Second)
	for i, w := range running {
		w.version.Store(versions[i])
	}
	undeployed, stopped := running[0], running[1]
	_, err = stopped.MCMP.StopContext(ctx, feature.Host, stopped.spec.App)
	err = errors.Join(err, l.removePortals(ctx, []*worker{undeployed}))
	began := time.Now()
	for _, v := range versions {
		limited, cancel := context.WithTimeout(ctx, visitorPatience)
		response, failure := l.visit(limited, oneTimeClient, l.randomReplica(), feature.Host, "/"+string(v)+"/", "")
		cancel()
		if failure == nil && response.StatusCode < 400 {
			err = errors.Join(err, fmt.Errorf("the %s application still works", v))
		}
	}
	err = errors.Join(err, syncutil.Sleep(ctx, longStop-time.Since(began)), l.removePortals(ctx, []*worker{stopped}))
	running = running[2:]
	return who, errors.Join(err, syncutil.Sleep(ctx, brokenPagesLength-time.Since(began)))
}
