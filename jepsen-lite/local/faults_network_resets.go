package local

import (
	"context"
	"errors"
	"math"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

func (l *lab) resetReplicas(ctx context.Context) (string, error) {
	return "all", l.breaks(ctx, history.Replicas, history.Replicas, nil, between)
}

// resetUsers breaks answers to users. They may ask again, but nobody may send their POST twice.
func (l *lab) resetUsers(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.breaks(ctx, r.Name, history.Users, l.cluster.Running(), func(w way) bool {
		return w.From == r.Name && strings.HasPrefix(w.To, "user")
	})
}

// resetWorker breaks a worker's messages, and its answers to requests. The replica may ask another worker
// if it has seen nothing of an answer, and if the request was no POST.
func (l *lab) resetWorker(ctx context.Context) (string, error) {
	name := l.workers[l.fate.IntN(len(l.workers))].Name
	return name, l.breaks(ctx, history.Replicas, name, l.cluster.Running(), func(w way) bool {
		return w.From == name
	})
}

// resetMessages breaks what a replica answers to workers. They do not know then whether the cluster has
// the message, and tell another replica.
func (l *lab) resetMessages(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.breaks(ctx, "", "", l.cluster.Running(), func(w way) bool {
		return w.From == r.Name && messages(r)(w)
	})
}

// breaks resets connections for a moment whenever there are bytes on these ways. Either all of these
// are lost, or the last one.
func (l *lab) breaks(ctx context.Context, who, others string, able []*localcluster.Replica, these func(way) bool) error {
	lost := []int{1, math.MaxInt}[l.fate.IntN(2)]
	return l.disturb(ctx, who, others, these, trouble{Reset: lost}, able, l.met)
}

// dial connects a worker to the address of a replica. The connection can be reset.
func (l *lab) dial(ctx context.Context, worker, replica, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return l.network.Wrap(conn.(*net.TCPConn), worker, replica)
}

// sender returns localcluster.Send for a worker, whose connections can be reset.
func (l *lab) sender(worker string) workload.Send {
	client := &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			for _, r := range l.replicas {
				if r.MCMP == address {
					return l.dial(ctx, worker, r.Name, address)
				}
			}
			return nil, errors.New("no replica listens on " + address)
		},
	}}
	return func(ctx context.Context, address, command, target, body string) (localcluster.Answer, error) {
		return localcluster.SendBy(ctx, client, address, command, target, body)
	}
}
