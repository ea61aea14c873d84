package local

import (
	"context"
	"errors"
	"math"
	"net"
	"net/http"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

func (l *localRunner) resetReplicas(ctx context.Context) (string, error) {
	return "all", l.resetConnections(ctx, history.Replicas, history.Replicas, nil, isClusterLink)
}

// resetUsers resets client connections during responses. Clients can retry, but no POST may be
// delivered twice.
func (l *localRunner) resetUsers(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.resetConnections(ctx, r.Name, history.Users, l.cluster.Running(), func(w link) bool {
		return w.From == r.Name && isClientLink(w)
	})
}

// resetWorker resets a worker's connections during MCMP messages and responses. The replica can
// retry a request on another worker only if it is not a POST and no part of the response has
// arrived.
func (l *localRunner) resetWorker(ctx context.Context) (string, error) {
	name := l.workers[l.rng.IntN(len(l.workers))].Name
	return name, l.resetConnections(ctx, history.Replicas, name, l.cluster.Running(), func(w link) bool {
		return w.From == name
	})
}

// resetMessages resets MCMP connections during a replica's replies. The workers then do not know
// whether their message was committed, and retry at another replica.
func (l *localRunner) resetMessages(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.resetConnections(ctx, "", "", l.cluster.Running(), func(w link) bool {
		return w.From == r.Name && mcmpLinksOf(r)(w)
	})
}

// resetConnections briefly resets every connection that carries data on the selected links. Either
// all data in flight is lost, or only its last byte.
func (l *localRunner) resetConnections(ctx context.Context, who, others string, able []*localcluster.Replica, these func(link) bool) error {
	lost := []int{1, math.MaxInt}[l.rng.IntN(2)]
	return l.runLinkFault(ctx, who, others, these, linkFault{Reset: lost}, able, l.trafficAffected)
}

// dialReplica connects a worker to a replica through the fault-injecting network.
func (l *localRunner) dialReplica(ctx context.Context, worker, replica, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return l.network.Wrap(conn.(*net.TCPConn), worker, replica)
}

// mcmpSender returns a workload.Send for a worker that uses the fault-injecting network.
func (l *localRunner) mcmpSender(worker string) workload.Send {
	client := &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			for _, r := range l.replicas {
				if r.MCMP == address {
					return l.dialReplica(ctx, worker, r.Name, address)
				}
			}
			return nil, errors.New("no replica listens on " + address)
		},
	}}
	return func(ctx context.Context, address, command, target, body string) (localcluster.Answer, error) {
		return localcluster.SendBy(ctx, client, address, command, target, body)
	}
}
