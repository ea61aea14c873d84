package local

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/standin"
)

// databases are two TCP workers, of which only the primary passes the health check.
type databases struct {
	workers []*standin.TCPWorker
	roles   *httptest.Server
	primary atomic.Int32 // an index of workers, or noPrimary
}

const noPrimary = -1

// databaseHosts are two names of loopback. The checks of both workers go to one port, whose server tells them apart by name.
var databaseHosts = []string{"127.0.0.1", "localhost"}

func (d *databases) start(stray func(name, received string)) error {
	for _, name := range feature.TCPWorkersOf(feature.DatabaseBalancer) {
		w, err := standin.StartTCPWorker(name, func(received string) { stray(name, received) })
		if err != nil {
			return err
		}
		d.workers = append(d.workers, w)
	}
	d.roles = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if primary := d.primary.Load(); primary == noPrimary || !strings.HasPrefix(r.Host, databaseHosts[primary]) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	return nil
}

// addAddresses adds what the settings of the feature need.
func (d *databases) addAddresses(addresses map[string]string) {
	for i, w := range d.workers {
		_, port, _ := net.SplitHostPort(w.Address)
		addresses[w.Name] = net.JoinHostPort(databaseHosts[i], port)
		addresses[feature.RoleCheck] = d.roles.Listener.Addr().String()
	}
}

func (d *databases) stop() {
	for _, w := range d.workers {
		w.Kill()
	}
	if d.roles != nil {
		d.roles.Close()
	}
}

// switchoverTime is several intervals of the databases' health check.
const switchoverTime = 3 * time.Second

// switchPrimary leaves the databases without a primary for a while, and then promotes the other one. A pool
// must keep its connections until then, and lose them afterwards.
func (l *localRunner) switchPrimary(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	old := l.databases.primary.Load()
	next := 1 - old
	from, to := l.databases.workers[old].Name, l.databases.workers[next].Name
	pool := map[*localcluster.Replica]*standin.TCPClient{}
	defer func() {
		for _, client := range pool {
			client.Close()
		}
	}()
	for _, r := range l.cluster.Running() {
		if client := l.connectToDatabase(r, from); client != nil {
			pool[r] = client
		}
	}

	l.databases.primary.Store(noPrimary)
	err = syncutil.Sleep(ctx, switchoverTime)
	for r, client := range pool {
		o := databaseOperation(r, from)
		l.recordConnection(o, client, client.Echo([]byte("without a primary")))
		if second := l.connectToDatabase(r, from); second != nil {
			second.Close()
		}
	}

	l.databases.primary.Store(next)
	limited, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for r, client := range pool {
		o := databaseOperation(r, to)
		isStillOpen := localcluster.Wait(limited, "the end of a connection", func() error {
			if client.Echo([]byte("demoted")) == nil {
				return errors.New("it is open")
			}
			return nil
		}) != nil
		if isStillOpen && ctx.Err() == nil {
			l.recordConnection(o, client, nil)
		} else if second := l.connectToDatabase(r, to); second != nil {
			second.Close()
		}
	}
	return to, err
}

// connectToDatabase records a new connection, which must reach the given worker. It returns nil after a failure.
func (l *localRunner) connectToDatabase(r *localcluster.Replica, want string) *standin.TCPClient {
	o := databaseOperation(r, want)
	client, err := standin.DialTCP(r.TCP[feature.DatabaseBalancer], connectionPatience)
	l.recordConnection(o, client, err)
	return client
}

func databaseOperation(r *localcluster.Replica, want string) history.Operation {
	return history.Operation{Kind: history.Connection, Who: "pool", What: string(fsm.TCPPath(feature.DatabaseBalancer)), Via: r.Name, Want: want, Began: time.Now()}
}
