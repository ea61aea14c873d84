package local

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/ajpserver"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/jepsen-lite/workload"
	"github.com/quorate/quorate/mcmp/client"
)

// statusPeriod returns the interval between a worker's STATUS messages. It grows with the number of
// workers, so that they do not overload the replicas.
func (l *localRunner) statusPeriod() time.Duration {
	return max(1, time.Duration(l.Workers)/30) * time.Second
}

// A version is the behavior of all pages apart from the health page.
type version string

const (
	goodVersion       version = "good"
	failingVersion    version = "failing"    // responds with 500
	hangingVersion    version = "hanging"    // never responds
	stallingVersion   version = "stalling"   // goes silent in the body
	truncatingVersion version = "truncating" // closes the connection in the body
)

// worker is one incarnation of a worker.
type worker struct {
	*localcluster.Worker
	spec  feature.Worker
	named bool // the worker also registers the name of its machine as an alias

	started time.Time // distinguishes the incarnations

	isKnownByName    bool // its address has workersHostName in place of an IP address
	hasOtherSettings bool // see sites.ChangeSettings

	unready atomic.Bool  // the health page fails
	version atomic.Value // the version of all other pages; good if unset

	stopAgent func(drain bool) // nil unless an agent has registered the worker

	// Only site workers have the remaining fields.
	release     string                // the path of the second application
	onlyReplica *localcluster.Replica // see workerStart
	cycles      *runner.Workload      // sends the periodic messages
}

// workerStart holds what can differ between the incarnations of a worker.
type workerStart struct {
	listen       string // the listen address; default a free port
	otherAliases bool   // add or drop the name of the machine

	hasOtherSettings bool // see sites.ChangeSettings

	// beforeStatus, if set, is called before each STATUS message and can delay it.
	beforeStatus func()

	release     string                // the path of a second application, if any
	onlyReplica *localcluster.Replica // if set, the worker registers with no other replica
}

// machineName returns the host name under which only this worker can be addressed.
func (w *worker) machineName() string { return w.spec.Name + ".example" }

// aliases returns the aliases that the worker registers in addition to localhost.
func (w *worker) aliases() []string {
	if w.spec.Host != "" {
		return []string{w.spec.Host}
	}
	if w.named {
		return []string{feature.Host, w.machineName()}
	}
	return []string{feature.Host}
}

// stopTimeout is how long a worker that shuts down waits for its requests before it unregisters. It
// is shorter than the slow requests, so that some of them outlive the registration.
const stopTimeout = 100 * time.Millisecond

func (l *localRunner) allWorkers() []*worker { return slices.Concat(l.workers, l.others) }

// startWorkers starts the specified workers and appends them to the list. It waits until every
// replica routes to those that register themselves.
func (l *localRunner) startWorkers(ctx context.Context, specs []feature.Worker, list *[]*worker) error {
	var registering []*worker
	for _, spec := range specs {
		w, err := l.newWorker(spec, false, workerStart{})
		if err != nil {
			return err
		}
		*list = append(*list, w)
		if !spec.Static {
			l.register(w)
			registering = append(registering, w)
		}
	}
	return l.awaitRoutable(ctx, registering...)
}

// replaceWorker starts and registers a new incarnation of a worker that has stopped.
func (l *localRunner) replaceWorker(old *worker, start workerStart) (*worker, error) {
	w, err := l.newWorker(old.spec, old.named != start.otherAliases, start)
	if err != nil {
		return nil, err
	}
	for _, list := range [][]*worker{l.workers, l.others} {
		if i := slices.Index(list, old); i >= 0 {
			list[i] = w
		}
	}
	l.register(w)
	return w, nil
}

// newWorker starts a web server that can register like mod_cluster's Java client.
func (l *localRunner) newWorker(spec feature.Worker, named bool, start workerStart) (w *worker, err error) {
	if start.listen == "" {
		if start.listen, err = localcluster.FreeAddress(0); err != nil {
			return nil, err
		}
		if spec.Zone != "" && !spec.Static {
			_, port, _ := net.SplitHostPort(start.listen)
			start.listen = net.JoinHostPort(feature.WorkerHost(spec.Zone), port)
		}
	}
	name := spec.Name
	w = &worker{started: time.Now(), spec: spec, named: named, isKnownByName: l.isKnownByName(spec), release: start.release, onlyReplica: start.onlyReplica, hasOtherSettings: start.hasOtherSettings}
	var balancers []string
	via := map[string]string{} // replica name by MCMP address
	for _, r := range l.cluster.Replicas {
		if w.onlyReplica != nil && r != w.onlyReplica {
			continue
		}
		balancers = append(balancers, r.MCMP)
		via[r.MCMP] = r.Name
	}
	c := localcluster.WorkerConfig{
		Name: name, Network: l.network, Contexts: []string{spec.App}, Listen: start.listen, Balancers: balancers, Period: l.statusPeriod(), Timeout: 2 * time.Second,
		Intercept: w.servePage,
		Registration: func(c *client.Config) {
			c.Node.Type, c.Node.Balancer, c.Node.Domain = spec.Protocol(), spec.Balancer, spec.Domain
			c.Node.Cookie = spec.SessionCookie
			if w.isKnownByName {
				c.Node.Host = workersHostName
			}
			if w.hasOtherSettings {
				sites.ChangeSettings(&c.Node)
			}
			c.Hosts[0].Aliases = w.aliases()
			if start.release != "" {
				c.Hosts[0].Contexts = append(c.Hosts[0].Contexts, client.Context{Path: start.release})
			}
			c.StopTimeout = stopTimeout
			reports := 0
			c.Load = func() int {
				if start.beforeStatus != nil {
					start.beforeStatus()
				}
				if !spec.VaryingLoad {
					return 100
				}
				reports++
				return 100 - reports%5*10
			}
		},
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := l.dialReplica(ctx, name, via[address], address)
			if err != nil {
				return nil, err
			}
			return workload.Tap(conn, via[address], l.record), nil
		},
		Arrived: func(r *http.Request) func() {
			o := history.Operation{Kind: history.Arrival, Who: name, ID: r.Header.Get("X-Id"), Began: time.Now()}
			return func() {
				if o.ID != "" {
					o.Ended = time.Now()
					l.record.Add(o)
				}
				if d := l.dropping.Load(); d != nil && d.worker == name && r.Method == http.MethodPost {
					d.posts.Add(1)
					panic(http.ErrAbortHandler) // discards the response, which is still buffered
				}
			}
		},
	}
	if spec.App == feature.Orders {
		c.Outside = http.HandlerFunc(serveGRPCHealth)
	}
	if start.release != "" {
		c.Outside = http.HandlerFunc(serveRelease)
	}
	if spec.AJP {
		c.NewServer = func(h http.Handler, connState func(net.Conn, http.ConnState)) localcluster.Server {
			return ajpserver.New(h, connState)
		}
	}
	w.Worker, err = localcluster.NewWorker(c)
	return w, err
}

// servePage adds these pages to those of localcluster.Worker, and reports whether it has responded:
//
//	ready   the health page
//	order   redirects after orderTime, as a form does
//	text    returns text that is worth compressing
//	*.js    see serveScript
//	cached/ see serveCachedPage
//
// Every version serves styleSheet and fails feature.ExemptPath. It also adds the status to the
// response to a gRPC call.
func (w *worker) servePage(rw http.ResponseWriter, r *http.Request) bool {
	if r.Header.Get("Content-Type") == grpcwire.MediaType {
		rw.Header().Set("Content-Type", grpcwire.MediaType)
		rw.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	}
	v := w.version.Load()
	switch page := path.Base(r.URL.Path); {
	case page == "ready":
		if w.unready.Load() {
			syncutil.Sleep(r.Context(), 300*time.Millisecond) // as if it tried a database
			rw.WriteHeader(http.StatusServiceUnavailable)
		}
	case r.URL.Path == feature.ExemptPath:
		http.Error(rw, "a SOAP fault", http.StatusInternalServerError)
	case page == styleSheet:
		rw.Header().Set("Content-Type", "text/css")
	case v == failingVersion:
		http.Error(rw, "the application has failed", http.StatusInternalServerError)
	case v == hangingVersion:
		<-r.Context().Done()
	case v == stallingVersion, v == truncatingVersion:
		io.WriteString(rw, pageText)
		http.NewResponseController(rw).Flush()
		if v == stallingVersion {
			<-r.Context().Done()
		}
		panic(http.ErrAbortHandler)
	case path.Dir(r.URL.Path) == feature.CachedPath:
		w.serveCachedPage(rw, r)
	case page == "order":
		if syncutil.Sleep(r.Context(), orderTime) == nil {
			http.Redirect(rw, r, "http://"+r.Host+w.spec.App+"/orders/1", http.StatusSeeOther)
		}
	case page == "text":
		rw.Header().Set("Content-Type", "text/plain")
		io.WriteString(rw, pageText)
	case path.Ext(page) == ".js":
		w.serveScript(rw, r, page)
	default:
		return false
	}
	return true
}

// serveGRPCHealth responds to grpc.health.v1.Health/Check with SERVING.
func serveGRPCHealth(rw http.ResponseWriter, _ *http.Request) {
	rw.Header().Set("Content-Type", grpcwire.MediaType)
	rw.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	io.WriteString(rw, "\x00\x00\x00\x00\x02\x08\x01")
}

// orderTime is the duration of the slowest request. It exceeds the time in which a worker
// unregisters, which includes a wait of 250 ms at each replica.
const orderTime = 1500 * time.Millisecond

// styleSheet is a page that works even if the application is broken.
const styleSheet = "site.css"

// pageText is the content of the page "text".
var pageText = strings.Repeat("All replicas route alike.\n", 400)

// checkRoutable returns nil if every running replica routes requests to all the given workers.
func (l *localRunner) checkRoutable(ctx context.Context, workers ...*worker) error {
	for _, r := range l.cluster.Running() {
		list, err := r.Workers(ctx)
		if err != nil {
			return err
		}
		places := map[string]int{}
		for i := range list {
			places[list[i].Route] = i
		}
		for _, w := range workers {
			i, registered := places[w.Name]
			if !registered {
				return fmt.Errorf("%s does not know %s", r.Name, w.Name)
			}
			switch k := list[i]; {
			case k.Port != w.Address.Port:
				return fmt.Errorf("%s has %s at port %d instead of %d", r.Name, w.Name, k.Port, w.Address.Port)
			case k.Load < 1:
				return fmt.Errorf("%s has no load factor for %s", r.Name, w.Name)
			case len(k.Contexts) != 1 || k.Contexts[0].Status != "ENABLED" || slices.Contains(k.Contexts[0].Aliases, w.machineName()) != w.named:
				return fmt.Errorf("%s has the applications %v of %s", r.Name, k.Contexts, w.Name)
			case !k.Reachable[r.Name]:
				return fmt.Errorf("%s cannot reach %s", r.Name, w.Name)
			}
		}
	}
	return nil
}

func (l *localRunner) awaitRoutable(ctx context.Context, workers ...*worker) error {
	return localcluster.Wait(ctx, "the workers to be available on all replicas", func() error {
		err := l.checkRoutable(ctx, workers...)
		if err != nil { // poll less often with many workers, because listing them is expensive
			syncutil.Sleep(ctx, time.Duration(l.Workers)*time.Millisecond)
		}
		return err
	})
}
