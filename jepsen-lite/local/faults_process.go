package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to the processes of replicas.
var processFaults = []Fault{
	{Name: "kill-leader", Text: "the leader is killed (SIGKILL) and restarted after the election", strike: (*lab).killLeader},
	{Name: "kill-follower", Text: "a follower is killed", strike: (*lab).killFollower},
	{Name: "kill-all", Text: "all replicas are killed simultaneously", strike: (*lab).killAll},
	{Name: "freeze", Text: "a replica is suspended for up to 4 s with its connections open", strike: (*lab).freeze},
	{Name: "stop", Text: "a replica shuts down gracefully and restarts", strike: (*lab).stopOne},
	{Name: "rolling-restart", Text: "each replica in turn shuts down gracefully and restarts", strike: (*lab).rolling},
	{Name: "transfer", Text: "leadership is transferred", strike: (*lab).transfer},
}

// down ends replicas, lets meanwhile happen, starts them again and waits until they accept requests.
func (l *lab) down(ctx context.Context, end func(*localcluster.Replica) error, meanwhile func() error, replicas ...*localcluster.Replica) error {
	began := time.Now()
	var errs []error
	for _, r := range replicas {
		errs = append(errs, end(r))
	}
	for _, r := range replicas {
		if r.Running() {
			errs = append(errs, fmt.Errorf("%s is still running", r.Name))
		}
	}
	return errors.Join(errors.Join(errs...), meanwhile(), l.up(ctx, began, replicas...))
}

// up starts replicas that have not run since began, and waits until they accept requests.
func (l *lab) up(ctx context.Context, began time.Time, replicas ...*localcluster.Replica) error {
	var errs []error
	how := map[*localcluster.Replica]string{}
	for _, r := range replicas {
		if r.Process().State().Success() {
			how[r] = history.InOrder
		}
		errs = append(errs, r.Start())
	}
	for _, r := range replicas {
		errs = append(errs, localcluster.Wait(ctx, r.Name+" to accept connections", func() error {
			if !r.Running() { // it may need the others. A service is started again after a second
				said := r.Said(1)
				return errors.Join(fmt.Errorf("%s exited: %s", r.Name, said), syncutil.Sleep(ctx, time.Second), r.Start())
			}
			conn, err := net.DialTimeout("tcp", r.Traffic, time.Second)
			if err == nil {
				conn.Close()
			}
			return err
		}))
		l.record.Add(history.Operation{Kind: history.Down, Who: r.Name, What: how[r], Began: began, Ended: time.Now()})
		errs = append(errs, l.identify(ctx, r, l.found[r.Name]))
		delete(l.found, r.Name)
	}
	return errors.Join(errs...)
}

// identify records who a replica is since its start, and what disk it found.
func (l *lab) identify(ctx context.Context, r *localcluster.Replica, disk string) error {
	o := history.Operation{Kind: history.Identity, Who: r.Name, What: disk, Began: time.Now()}
	return r.Process().Await(ctx, r.Name+" to report its ID", func() error {
		s, err := r.Status(ctx)
		if err == nil {
			o.ID, o.Saw, o.Ended = s.Replica.ID, s.Cluster.ID, time.Now()
			l.record.Add(o)
		}
		return err
	})
}

func (l *lab) moment(ctx context.Context) func() error {
	d := time.Duration(l.fate.IntN(1000)) * time.Millisecond
	return func() error { return syncutil.Sleep(ctx, d) }
}

func (l *lab) any() *localcluster.Replica {
	return l.cluster.Replicas[l.fate.IntN(len(l.cluster.Replicas))]
}

// follower is a replica that does not lead.
func (l *lab) follower(ctx context.Context) (leader, follower *localcluster.Replica, err error) {
	if leader, err = l.cluster.Leader(ctx); err != nil {
		return nil, nil, err
	}
	for follower = l.any(); follower == leader; {
		follower = l.any()
	}
	return leader, follower, nil
}

func (l *lab) killLeader(ctx context.Context) (string, error) {
	old, err := l.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	return old.Name, l.depose(ctx, old, (*localcluster.Replica).Kill)
}

// depose ends the leader, and starts it again when the others have a new one.
func (l *lab) depose(ctx context.Context, old *localcluster.Replica, end func(*localcluster.Replica) error) error {
	return l.down(ctx, end, func() error {
		what := "a leader other than " + old.Name
		if !l.recovery(ctx, what, LeaderWithin, func(ctx context.Context) error {
			return localcluster.Wait(ctx, what, func() error {
				now, err := l.cluster.Leader(ctx)
				if err == nil && now == old {
					err = errors.New("the other replicas still report the old leader")
				}
				return err
			})
		}) {
			return errors.New("the other replicas did not elect a new leader in time")
		}
		return nil
	}, old)
}

func (l *lab) killFollower(ctx context.Context) (string, error) {
	_, r, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	return r.Name, l.down(ctx, (*localcluster.Replica).Kill, l.moment(ctx), r)
}

func (l *lab) killAll(ctx context.Context) (string, error) {
	return "all", l.down(ctx, (*localcluster.Replica).Kill, l.moment(ctx), l.cluster.Replicas...)
}

func inOrder(r *localcluster.Replica) error { return r.Stop(patience) }

func (l *lab) stopOne(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.down(ctx, inOrder, l.moment(ctx), r)
}

func (l *lab) rolling(ctx context.Context) (string, error) {
	for _, r := range l.cluster.Replicas {
		if err := l.down(ctx, inOrder, nothing, r); err != nil {
			return r.Name, err
		}
		if err := l.cluster.WaitHealthy(ctx, l.cluster.Replicas...); err != nil {
			return r.Name, err
		}
	}
	return "all", nil
}

func (l *lab) freeze(ctx context.Context) (string, error) {
	r, lasts := l.any(), time.Duration(100+l.fate.IntN(3900))*time.Millisecond
	p := r.Process()
	if err := p.Freeze(); err != nil {
		return r.Name, err
	}
	answered := time.Now() // for the last time: the signal needs a moment
	short, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	for short.Err() == nil {
		if _, err := r.Status(short); err == nil {
			answered = time.Now()
		}
		syncutil.Sleep(short, 5*time.Millisecond)
	}
	if err := p.Thaw(); err != nil {
		return r.Name, err
	}
	if silent := time.Since(answered); silent < lasts/2 {
		return r.Name, fmt.Errorf("the replica was suspended for %s, but unresponsive for only %s", lasts, silent)
	}
	return r.Name, localcluster.Wait(ctx, r.Name+" to respond again", func() error { _, err := r.Status(ctx); return err })
}

func (l *lab) transfer(ctx context.Context) (string, error) {
	_, to, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	code, _, complaint, err := to.Run("replicas", "transfer", to.Name)
	if err == nil && code != 0 {
		err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(complaint))
	}
	if err != nil {
		return to.Name, err
	}
	now, err := l.cluster.Leader(ctx)
	if err == nil && now != to {
		err = fmt.Errorf("%s is the leader", now.Name)
	}
	return to.Name, err
}
