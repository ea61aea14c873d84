package sites

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// beliefPeriods is the number of status periods for which the stored registrations can differ from
// the workers' after a fault. It allows for messages that time out, an error, and the registration
// that follows.
const beliefPeriods = 10

// The descriptions of a stored registration that cannot receive requests.
const (
	Unregistered = "unregistered"
	NoLoadFactor = "no load factor"
)

// A Belief compares the registration that a running worker believes it has with the one that a
// replica has stored.
type Belief struct {
	Worker, Replica  string
	Believed, Stored string
}

// DescribeRegistration returns the text by which registrations are compared. Each of the contexts is
// a path and a status, separated by a space.
func DescribeRegistration(address string, contexts []string) string {
	return address + ": " + strings.Join(slices.Sorted(slices.Values(contexts)), ", ")
}

// CheckBeliefs returns an error unless the replicas have stored what the workers believe.
func CheckBeliefs(beliefs []Belief) error {
	for _, b := range beliefs {
		if b.Stored != b.Believed {
			return fmt.Errorf("%s has stored %s as [%s] instead of [%s]", b.Replica, b.Worker, b.Stored, b.Believed)
		}
	}
	return nil
}

// RecordBeliefs repeats a comparison until it finds no difference or beliefPeriods have passed, and
// records the last one. It records nothing if ctx ends first.
func RecordBeliefs(ctx context.Context, record *history.Writer, statusPeriod time.Duration, compare func() []Belief) {
	began := time.Now()
	beliefs := compare()
	for CheckBeliefs(beliefs) != nil && time.Since(began) < beliefPeriods*statusPeriod {
		if syncutil.Sleep(ctx, statusPeriod/10) != nil {
			return
		}
		beliefs = compare()
	}
	recordComparison(record, began, beliefs)
}

func recordComparison(record *history.Writer, began time.Time, beliefs []Belief) {
	for _, b := range beliefs {
		record.Add(history.Operation{Kind: history.Belief, Who: b.Worker, Via: b.Replica, Want: b.Believed, Saw: b.Stored,
			Began: began, Ended: time.Now(), Outcome: history.OK})
	}
}
