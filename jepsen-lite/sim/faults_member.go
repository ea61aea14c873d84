package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to the membership of the cluster.
var memberFaults = []Fault{
	{"transfer", "leadership is transferred", (*lab).transfer},
	{"replace", "a fourth replica joins and replaces another, and is later removed", (*lab).replaceMember},
}

func (l *lab) transfer(ctx context.Context) (string, error) {
	to, err := l.follower()
	if err != nil {
		return "", err
	}
	asked := l.any(l.fate)
	return to.Name, l.wait(ctx, 5*time.Second, func() error { // a replica that has just come back is refused at first
		if _, err := asked.Node().Transfer(ctx, to.Name); err != nil {
			return err
		}
		now, err := l.leader()
		if err == nil && now != to {
			err = errors.New(now.Name + " is the leader")
		}
		return err
	})
}

// replaceMember ends with the same replicas as before. The one that was removed comes back with an empty
// disk, because its id may not.
func (l *lab) replaceMember(ctx context.Context) (string, error) {
	old := l.any(l.fate)
	spare, err := l.newReplica(len(l.replicas))
	if err != nil {
		return "", err
	}
	began := time.Now()
	if l.spareEnded != (time.Time{}) {
		began = l.spareEnded
	}
	l.found[spare.Name] = history.EmptyDisk
	if err := errors.Join(history.Lose(spare.Dir), l.up(began, spare)); err != nil {
		return spare.Name, err
	}
	l.spare = spare
	defer func() {
		spare.Kill()
		l.spare, l.spareEnded = nil, time.Now()
	}()
	who := fmt.Sprintf("%s by %s", old.Name, spare.Name)
	if err := l.wait(ctx, patience, func() error {
		if spare.Node().ClusterID() == "" {
			return fmt.Errorf("%s has not joined", spare.Name)
		}
		return nil
	}); err != nil {
		return who, err
	}
	began = time.Now()
	if err := l.remove(ctx, old.Node().ID(), spare); err != nil {
		return who, err
	}
	if err := l.moment(ctx, 0, time.Second); err != nil {
		return who, err
	}
	// Since it was removed it hears nothing.
	l.record.Add(history.Operation{Kind: history.Cut, Who: old.Name, Via: history.Replicas, Began: began, Ended: time.Now()})
	l.found[old.Name] = history.EmptyDisk
	if err := l.down(kill, func() error { return history.Lose(old.Dir) }, old); err != nil {
		return who, err
	}
	return who, l.replaced(ctx, old, spare.Node().ID())
}
