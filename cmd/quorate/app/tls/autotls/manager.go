// Package autotls obtains and renews certificates with ACME (RFC 8555), and serves them.
//
// All progress is stored in the Raft log, in one fsm.ACMERecord per host and one for the account.
// The Manager on the leader stores each step before it depends on it, so a new leader resumes a
// pending order and keeps the backoff. There are no locks to expire: a record is written by
// compare-and-swap, which also stops a deposed leader. The Store on every replica serves the
// certificates and challenges from the replicated state.
package autotls

import (
	"cmp"
	"context"
	"crypto/x509"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/syncutil"
)

// timing holds the durations that tests shorten.
type timing struct {
	check          time.Duration // interval between checks for due work
	attempt        time.Duration // an order that takes longer is resumed after the backoff
	slowTask       time.Duration // after this time, a task makes room for the next one
	challengeError time.Duration // how long the CA gets to recover from an error in an open challenge
}

var defaultTiming = timing{check: time.Second, attempt: 3 * time.Minute, slowTask: 10 * time.Second, challengeError: 15 * time.Second}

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

	DNSSolver func() (DNSSolver, error) // returns an error if this replica has none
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
	timing timing
	orders atomic.Int64

	accountLostAt atomic.Int64 // when the account was replaced, in Unix seconds; 0 after an issuance
	txtLocks      sync.Map     // by the name of a TXT record, a channel that holds one value while it is being changed
}

// NewManager returns a Manager. It does nothing until Run is called.
func NewManager(cfg Config) *Manager { return &Manager{cfg: cfg, timing: defaultTiming} }

// Orders returns the number of orders that this replica has created.
func (m *Manager) Orders() int64 { return m.orders.Load() }

// Run does the work as it becomes due, until ctx is canceled.
func (m *Manager) Run(ctx context.Context) error {
	for syncutil.Sleep(ctx, m.timing.check) == nil {
		m.cfg.Store.forgetRemovedHosts()
		m.cfg.WhileLeader(ctx, m.lead)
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

func isDue(unixMilli int64) bool { return unixMilli <= time.Now().UnixMilli() }

// dueHosts returns the records that need an order or renewal information, and are not backing off.
// Orders come first, starting with the hosts that have failed the least.
func (r *round) dueHosts() []fsm.ACMERecord {
	var orders, checks []fsm.ACMERecord
	for _, host := range r.settings.Hosts {
		switch record := r.state.ACMERecord(host); {
		case !isDue(record.RetryAt):
		case r.needsOrder(record):
			orders = append(orders, record)
		case isDue(record.CheckAt) || record.Failures > 0:
			checks = append(checks, record)
		}
	}
	if !r.hasAccount() {
		return checks
	}
	slices.SortStableFunc(orders, func(a, b fsm.ACMERecord) int { return cmp.Compare(a.Failures, b.Failures) })
	return append(orders, checks...)
}

func (r *round) needsOrder(record fsm.ACMERecord) bool {
	return !r.keyring.Has(record.Key) || record.OrderKey != "" || record.Directory != r.settings.Directory || isDue(record.RenewAt)
}

func (r *round) hasAccount() bool {
	account := r.state.ACMERecord("")
	return account.AccountURL != "" && r.keyring.Has(account.Key)
}

func (r *round) needsAccountUpdate() bool {
	account := r.state.ACMERecord("")
	needsNewKey := account.RenewAt != 0 && r.hasAccount()
	isCurrent := r.hasAccount() && account.Email == r.settings.Email && account.Failures <= 0
	return needsNewKey || (len(r.settings.Hosts) > 0 && !isCurrent)
}

func (r *round) hasKeysToReencrypt() bool {
	return slices.ContainsFunc(r.state.ACMERecords(), r.needsReencryption)
}

func (r *round) needsReencryption(record *fsm.ACMERecord) bool {
	return r.hasOtherSecret(record.Key) || r.hasOtherSecret(record.OrderKey)
}

func (r *round) hasOtherSecret(key string) bool {
	return r.secretID != "" && r.keyring.Has(key) && acmerecord.SecretID(key) != r.secretID
}

// reencrypt encrypts all keys with the preferred secret, so that the others can be dropped.
func (r *round) reencrypt(ctx context.Context) error {
	for _, record := range r.state.ACMERecords() {
		if !r.needsReencryption(record) {
			continue
		}
		t := r.newTask(*record, nil)
		t.lifetime = ctx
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
		if err := t.save("private key re-encrypted"); err != nil {
			return err
		}
	}
	r.cfg.Log.Info("private keys re-encrypted")
	return nil
}
