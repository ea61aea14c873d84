package autotls

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/cmd/quorate/app/tls/dns01"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
)

// Only the leader acts in a DNS-01 challenge. It stores the TXT record in the host's fsm.ACMERecord before it
// adds it, and forgets it after it has deleted it. The next leader can therefore repeat either step.
//
// A task that loses its leadership deletes nothing, because the next leader's validation needs the same value.

// cleanUpInterval is how often a leader retries a failed deletion.
const cleanUpInterval = time.Hour

// A DNSSolver publishes TXT records. See dns01.Solver.
type DNSSolver interface {
	Locate(ctx context.Context, host string) (name string, err error)
	Add(context.Context, dns01.Record) error
	Await(context.Context, dns01.Record) error
	Delete(context.Context, dns01.Record) error
	MaxWait() time.Duration
}

func txtOf(r fsm.ACMERecord) dns01.Record { return dns01.Record{Name: r.TXTName, Value: r.TXTValue} }

// pendingTXTValue returns the value that the record's pending challenge needs, or "".
func pendingTXTValue(r fsm.ACMERecord) string {
	if r.Challenge != acmerecord.DNS01 || r.KeyAuthorization == "" {
		return ""
	}
	return acme.Challenge{KeyAuthorization: r.KeyAuthorization}.DNS01KeyAuthorization()
}

// hasLeftoverTXT reports whether the record has a TXT value that no pending challenge needs.
func hasLeftoverTXT(r fsm.ACMERecord) bool {
	return r.TXTValue != "" && r.TXTValue != pendingTXTValue(r)
}

// maxDNSWait returns the time that an attempt needs for DNS, in addition to that for the CA.
func (t *task) maxDNSWait() time.Duration {
	if t.record.Host == "" || !slices.Contains(t.challengeTypes(), acmerecord.DNS01) {
		return 0
	}
	solver, err := t.cfg.DNSSolver()
	if err != nil {
		return 0 // publishTXT reports it
	}
	return solver.MaxWait()
}

// publishTXT adds the value of the pending challenge, and waits until the CA can see it.
func (t *task) publishTXT(ctx context.Context) error {
	solver, err := t.cfg.DNSSolver()
	if err != nil {
		return err
	}
	r := &t.record
	name, err := solver.Locate(ctx, r.Host)
	if err != nil {
		return err
	}
	wanted := dns01.Record{Name: name, Value: pendingTXTValue(*r)}
	if earlier := txtOf(*r); earlier != wanted {
		if earlier.Value != "" {
			t.deleteTXT(ctx, r.Host, earlier) // a failure must not block the certificate
		}
		r.TXTName, r.TXTValue = wanted.Name, wanted.Value
		if err := t.save(""); err != nil {
			return err
		}
	}
	if err := t.changeTXT(ctx, wanted, solver.Add); err != nil {
		return err
	}
	if err := solver.Await(ctx, wanted); err != nil {
		return err
	}
	t.markPublished()
	t.awaitSibling(ctx, solver.MaxWait())
	return nil
}

// siblingOf returns the other host whose challenge has the same DNS name: a wildcard's apex, or the reverse.
func siblingOf(host string) string {
	if apex, isWildcard := strings.CutPrefix(host, "*."); isWildcard {
		return apex
	}
	return "*." + host
}

// awaitSibling waits until the sibling's value is visible too. The CA's resolver caches the values that it
// gets for the first validation, and would use them for the second.
func (t *task) awaitSibling(ctx context.Context, limit time.Duration) {
	if t.sibling == nil {
		return
	}
	select {
	case <-t.sibling.published.Done():
	case <-time.After(limit):
	case <-ctx.Done():
	}
}

// deleteLeftoverTXT ends every task. It returns only an error of the Raft log.
func (t *task) deleteLeftoverTXT(ctx context.Context) error {
	r := &t.record
	if !hasLeftoverTXT(*r) || !t.deleteTXT(ctx, r.Host, txtOf(*r)) {
		return nil
	}
	r.TXTName, r.TXTValue = "", ""
	return t.save("")
}

// deleteTXT deletes a value, and reports whether that has succeeded. It logs a failure.
func (m *Manager) deleteTXT(ctx context.Context, host string, txt dns01.Record) bool {
	solver, err := m.cfg.DNSSolver()
	if err == nil {
		err = m.changeTXT(ctx, txt, solver.Delete)
	}
	if err != nil && ctx.Err() == nil {
		m.cfg.Log.Warn("ACME TXT record not deleted", "host", host, "name", txt.Name, "value", txt.Value, "error", describeError(err))
	}
	return err == nil
}

// changeTXT runs one change at a time for each name. A wildcard and its apex share their name, and many providers'
// tools read all of its values, and then write them back.
func (m *Manager) changeTXT(ctx context.Context, txt dns01.Record, change func(context.Context, dns01.Record) error) error {
	stored, _ := m.txtLocks.LoadOrStore(txt.Name, make(chan struct{}, 1))
	lock := stored.(chan struct{})
	select {
	case lock <- struct{}{}:
		defer func() { <-lock }()
		return change(ctx, txt)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// cleanUpTasks returns a task for each leftover TXT value that no other task is about to delete.
func (s *scheduler) cleanUpTasks(r *round, others []*task) (tasks []*task) {
	for _, record := range r.state.ACMERecords() {
		isThisHost := func(t *task) bool { return t.record.Host == record.Host }
		hasTask := s.running[record.Host] != nil || slices.ContainsFunc(others, isThisHost)
		if hasLeftoverTXT(*record) && !hasTask && time.Since(s.lastStarted[record.Host]) >= cleanUpInterval {
			tasks = append(tasks, r.newTask(*record, func(*task, context.Context) error { return nil }))
		}
	}
	return tasks
}

// deleteTXTOfRemovedHosts deletes the values of hosts whose records have vanished with a change of the settings.
func (s *scheduler) deleteTXTOfRemovedHosts(ctx context.Context, state *fsm.State) {
	for _, record := range state.ACMERecords() {
		s.rememberTXT(*record)
	}
	for host, txt := range s.published {
		if s.running[host] == nil && state.ACMERecord(host).Revision == 0 {
			delete(s.published, host)
			s.finished.Go(func() { s.deleteTXT(ctx, host, txt) })
		}
	}
}

func (s *scheduler) rememberTXT(r fsm.ACMERecord) {
	if r.TXTValue == "" {
		delete(s.published, r.Host)
	} else {
		s.published[r.Host] = txtOf(r)
	}
}
