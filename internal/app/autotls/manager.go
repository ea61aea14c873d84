// Package autotls obtains and renews certificates with ACME (RFC 8555), and serves them.
//
// All progress is stored in the Raft log, in one fsm.ACMERecord per host and one for the account.
// The Manager on the leader stores each step before it depends on it, so a new leader resumes a
// pending order and keeps the backoff. There are no locks to expire: a record is written by
// compare-and-swap, which also stops a deposed leader. The Store on every replica serves the
// certificates and challenges from the replicated state.
package autotls

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
)

const (
	checkInterval       = time.Second
	pauseAfterLogError  = 5 * time.Second // replaces the backoff if that cannot be stored
	maxConcurrentOrders = 4
)

// Config connects a Manager to its replica.
type Config struct {
	Store     *Store
	UserAgent string
	Log       *slog.Logger

	// WhileLeader calls f if this replica is the leader, and cancels f's context when that ends.
	WhileLeader func(ctx context.Context, f func(context.Context) error) error
	// Read returns a state with all committed changes.
	Read    func(context.Context) (*fsm.State, error)
	Propose func(context.Context, fsm.Command) (result fsm.Result, index uint64, err error)
	// Peers returns the reachable replicas, including this one, after querying them if refresh is true.
	Peers func(ctx context.Context, refresh bool) []Peer

	RootCAs func() (*x509.CertPool, error) // for verifying the CA's server; a nil pool means the system's
	EABKey  func() (string, error)         // the MAC key for external account binding, in base64url
}

// A Peer is what the leader knows about a replica.
type Peer struct {
	Name         string
	AppliedIndex uint64
	SecretIDs    []string // see Keyring.IDs
	Challenges   []string // the challenge types that its listeners are set up for
}

// A Manager orders and renews the certificates while its replica is the leader.
type Manager struct {
	cfg    Config
	orders atomic.Int64
}

// NewManager returns a Manager. It does nothing until Run is called.
func NewManager(cfg Config) *Manager { return &Manager{cfg: cfg} }

// Orders returns the number of orders that this replica has created.
func (m *Manager) Orders() int64 { return m.orders.Load() }

// Run does the work as it becomes due, until ctx is canceled.
func (m *Manager) Run(ctx context.Context) error {
	for syncutil.Sleep(ctx, checkInterval) == nil {
		m.cfg.Store.forgetRemovedHosts()
		if state := m.cfg.Store.state(); len(state.Settings().ACME.Hosts) == 0 && len(state.ACMERecords()) == 0 {
			continue
		}
		m.cfg.WhileLeader(ctx, func(ctx context.Context) error {
			if err := m.runRound(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, errOutdated) {
				m.cfg.Log.Warn("ACME progress not stored", "error", err)
				syncutil.Sleep(ctx, pauseAfterLogError)
			}
			return nil
		})
	}
	return ctx.Err()
}

// A round is one pass over the records, based on one state.
type round struct {
	*Manager
	state    *fsm.State
	settings fsm.ACMESettings
	peers    []Peer
	keyring  *Keyring
	secretID string // the secret to encrypt with; "" if the replicas have none in common
}

func (m *Manager) newRound(state *fsm.State, peers []Peer) *round {
	keyring := m.cfg.Store.Keyring()
	return &round{m, state, state.Settings().ACME, peers, keyring, keyring.commonID(peers)}
}

// runRound does all work that is due. Failures of the CA are stored in the records, so the error
// reports only failures to read or write the Raft log.
func (m *Manager) runRound(ctx context.Context) error {
	if !m.newRound(m.cfg.Store.state(), m.cfg.Peers(ctx, false)).hasWork() {
		return nil
	}
	state, err := m.cfg.Read(ctx)
	if err != nil {
		return err
	}
	r := m.newRound(state, m.cfg.Peers(ctx, true))
	if slices.ContainsFunc(state.ACMERecords(), r.needsReencryption) {
		return r.reencrypt(ctx) // the next round continues with the rewritten records
	}
	if !r.hasWork() {
		return nil
	}
	account := r.newTask(state.ACMERecord(""))
	if r.needsRegistration() {
		if err := account.run(ctx, account.register); err != nil || account.record.Failures > 0 {
			return err
		}
	}
	var tasks errgroup.Group
	tasks.SetLimit(maxConcurrentOrders)
	for _, record := range r.dueHosts() {
		t := r.newTask(record)
		t.accountRecord = account.record
		step := t.checkRenewalInfo
		if r.needsOrder(record) {
			step = t.obtain
		}
		tasks.Go(func() error { return t.run(ctx, step) })
	}
	return tasks.Wait()
}

func (r *round) hasWork() bool {
	return slices.ContainsFunc(r.state.ACMERecords(), r.needsReencryption) ||
		isDue(r.state.ACMERecord("").RetryAt) && (r.needsRegistration() || len(r.dueHosts()) > 0)
}

func isDue(unixMilli int64) bool { return unixMilli <= time.Now().UnixMilli() }

// dueHosts returns the records that need an order or renewal information, and are not backing off.
func (r *round) dueHosts() (due []fsm.ACMERecord) {
	for _, host := range r.settings.Hosts {
		if record := r.state.ACMERecord(host); isDue(record.RetryAt) && (r.needsOrder(record) || isDue(record.CheckAt) || record.Failures > 0) {
			due = append(due, record)
		}
	}
	return due
}

func (r *round) needsOrder(record fsm.ACMERecord) bool {
	return !r.keyring.Has(record.Key) || record.OrderKey != "" || record.Directory != r.settings.Directory || isDue(record.RenewAt)
}

func (r *round) needsRegistration() bool {
	account := r.state.ACMERecord("")
	return len(r.settings.Hosts) > 0 &&
		(!r.keyring.Has(account.Key) || account.AccountURL == "" || account.Email != r.settings.Email || account.Failures > 0)
}

func (r *round) needsReencryption(record *fsm.ACMERecord) bool {
	return r.hasOtherSecret(record.Key) || r.hasOtherSecret(record.OrderKey)
}

func (r *round) hasOtherSecret(key string) bool {
	return r.secretID != "" && r.keyring.Has(key) && SecretID(key) != r.secretID
}

// reencrypt encrypts all keys with the preferred secret, so that the others can be dropped.
func (r *round) reencrypt(ctx context.Context) error {
	for _, record := range r.state.ACMERecords() {
		if !r.needsReencryption(record) {
			continue
		}
		t := r.newTask(*record)
		for _, encrypted := range []*string{&t.record.Key, &t.record.OrderKey} {
			if !r.hasOtherSecret(*encrypted) {
				continue
			}
			key, err := r.keyring.Decrypt(record.Host, *encrypted)
			if err != nil {
				*encrypted = "" // the key is corrupt, so it will be replaced
			} else if *encrypted, err = r.keyring.encrypt(r.secretID, record.Host, key); err != nil {
				return err
			}
		}
		if _, err := t.save(ctx, "private key re-encrypted"); err != nil {
			return err
		}
	}
	r.cfg.Log.Info("private keys re-encrypted")
	return nil
}
