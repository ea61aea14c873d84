package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"sync"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Hash is the fingerprint of a whole state. All replicas have the same hash at the same log
// index; a difference means that a replica has diverged.
type Hash [16]byte

// String returns the hash as 32 hex digits.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// A hashSum is a sum of record digests modulo 2^128. Addition is commutative and reversible, so the
// sum is independent of the order of updates, and replacing a record costs one subtraction and one
// addition regardless of the size of the state. It detects accidental divergence and is not
// designed to resist deliberate collisions.
type hashSum struct{ hi, lo uint64 }

func (a hashSum) add(b hashSum) hashSum {
	lo, carry := bits.Add64(a.lo, b.lo, 0)
	hi, _ := bits.Add64(a.hi, b.hi, carry)
	return hashSum{hi, lo}
}

func (a hashSum) sub(b hashSum) hashSum {
	lo, borrow := bits.Sub64(a.lo, b.lo, 0)
	hi, _ := bits.Sub64(a.hi, b.hi, borrow)
	return hashSum{hi, lo}
}

func (a hashSum) hash() (h Hash) {
	binary.BigEndian.PutUint64(h[:8], a.hi)
	binary.BigEndian.PutUint64(h[8:], a.lo)
	return h
}

// Record kinds, as used in digests and snapshots. They are part of the stored format, so a letter
// must never be reused.
const (
	kindCluster     = 'c'
	kindTime        = 't'
	kindSettings    = 's'
	kindNode        = 'n'
	kindBalancer    = 'b'
	kindIntent      = 'i'
	kindTombstone   = 'm'
	kindBarred      = 'x'
	kindApps        = 'a'
	kindOutcome     = 'd'
	kindOutage      = 'o'
	kindFloating    = 'f'
	kindACME        = 'e'
	kindRollout     = 'r'
	kindToken       = 'k'
	kindHost        = 'h'
	kindLostDomain  = 'l'
	kindLiveVersion = 'v'
	kindRoll        = 'p'
	kindDepartures  = 'g'
	kindPurges      = 'u'
)

// A record is a value together with its digest, which is cached so that it can be subtracted from
// the state hash when the value is replaced.
type record[T any] struct {
	value *T
	sum   hashSum
}

// scratchPool holds reusable encoding buffers, which saves Apply one allocation per record. Reuse
// does not affect any result, so Apply stays deterministic.
var scratchPool = sync.Pool{New: func() any { return new(canonical.Writer) }}

func getScratch() *canonical.Writer {
	w := scratchPool.Get().(*canonical.Writer)
	w.Buffer = w.Buffer[:0]
	return w
}

// digest returns a record's contribution to the hash of s. It returns zero during a Replay.
func (s *State) digest(kind byte, key string, value func(*canonical.Writer)) hashSum {
	if s.unhashed {
		return hashSum{}
	}
	return digest(kind, key, value)
}

// digest returns the first 128 bits of the SHA-256 of the kind, the length-prefixed key and the
// canonical encoding of the value.
func digest(kind byte, key string, value func(*canonical.Writer)) hashSum {
	w := getScratch()
	defer scratchPool.Put(w)
	w.Buffer = append(binary.BigEndian.AppendUint32(append(w.Buffer, kind), uint32(len(key))), key...)
	value(w)
	h := sha256.Sum256(w.Buffer)
	return hashSum{binary.BigEndian.Uint64(h[:8]), binary.BigEndian.Uint64(h[8:16])}
}

// Hash returns the state hash. It covers all records: nodes, balancers, settings, holds, domain
// tombstones, banned replicas, the dedupe window, the cluster ID, the schema version, the time and
// the counters for node and balancer numbers.
func (s *State) Hash() Hash { return s.sum.hash() }

// HashFromNothing recomputes the hash from all records. The result must equal Hash, which is
// maintained incrementally.
func (s *State) HashFromNothing() Hash {
	var total hashSum
	s.eachRecord(func(kind byte, key string, value func(*canonical.Writer)) {
		total = total.add(digest(kind, key, value))
	})
	return total.hash()
}

// eachRecord calls visit for every record, in snapshot order.
func (s *State) eachRecord(visit func(kind byte, key string, value func(*canonical.Writer))) {
	visit(kindCluster, "", s.cluster.value.write)
	visit(kindTime, "", func(w *canonical.Writer) { w.Int(*s.time.value) })
	visit(kindSettings, "", s.settings.value.write)
	for r := range s.balancers.All() {
		visit(kindBalancer, r.value.Name, r.value.write)
	}
	for r := range s.nodes.All() {
		visit(kindNode, string(r.value.Route), s.nodeEncoder(r.value))
	}
	for r := range s.intents.All() {
		visit(kindIntent, string(r.value.Route), r.value.write)
	}
	for r := range s.tombstones.All() {
		visit(kindTombstone, string(r.value.Route), r.value.write)
	}
	for r := range s.barred.All() {
		visit(kindBarred, *r.value, func(w *canonical.Writer) { w.Str(*r.value) })
	}
	if list := s.AppHolds(); len(list) > 0 {
		visit(kindApps, "", writeApps(list))
	}
	if list := s.floatingHolders(); len(list) > 0 {
		visit(kindFloating, "", writeFloatingHolders(list))
	}
	for _, o := range s.Outages() {
		visit(kindOutage, "", o.write)
	}
	if s.Schema() >= departuresSchema {
		for r := range s.departures.byWorker.All() {
			visit(kindDepartures, string(r.value.worker()), r.value.write)
		}
	}
	for _, r := range s.acme.list {
		visit(kindACME, r.Host, r.write)
	}
	for _, r := range s.rollouts {
		visit(kindRollout, string(r.Path), r.write)
	}
	for _, v := range s.liveVersions {
		visit(kindLiveVersion, string(v.Path), v.write)
	}
	for _, d := range s.lostDomains {
		visit(kindLostDomain, string(d.path), d.write)
	}
	for _, r := range s.rolls {
		visit(kindRoll, string(r.Path), r.write)
	}
	for _, t := range s.tokens {
		visit(kindToken, t.Name, t.write)
	}
	for r := range s.hosts.All() {
		visit(kindHost, *r.value, func(w *canonical.Writer) { w.Str(*r.value) })
	}
	if s.purges.value != nil {
		visit(kindPurges, "", s.purges.value.write)
	}
	for o := range s.dedupe.all() {
		visit(kindOutcome, string(o.ID[:]), o.write)
	}
}
