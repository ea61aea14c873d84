package dnscache

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

const (
	// queryTimeout limits a query, which continues after its callers have stopped waiting.
	queryTimeout = 10 * time.Second
	// maxQueryWait is how long after its start a query can delay callers that could use the last addresses.
	maxQueryWait = 250 * time.Millisecond

	// deletedLifetime is how long a name that does not exist keeps its addresses while other names resolve.
	deletedLifetime = 20 * time.Second
	// lostZoneLifetime applies instead if no name resolves, because the name server may have lost its zone.
	lostZoneLifetime = 10 * time.Minute
)

// An entry holds what is known about one host name.
type entry struct {
	host  string
	cache *Cache

	mu           sync.Mutex
	addresses    []netip.Addr  // replaced rather than modified; nil if none is known
	err          *net.DNSError // of the last query
	isComplete   bool          // the addresses come from a lookup without a partial failure
	wasComplete  bool          // the name has had such a lookup
	failingSince time.Time
	missingSince time.Time     // when the name was first found not to exist; zero if it has resolved since
	queried      time.Time     // when the last query started
	done         chan struct{} // closed when the running query ends; nil if there is none
	watchers     []*watcher
	openPorts    map[string]time.Time // when each port last accepted a connection, unless it has failed since
}

type watcher struct{ update func([]netip.Addr) }

// resolve starts a query or joins the running one.
func (e *entry) resolve(ctx context.Context) ([]netip.Addr, error) {
	e.mu.Lock()
	if e.done == nil {
		e.done, e.queried = make(chan struct{}), time.Now()
		go e.query(e.addresses == nil || !e.isComplete || e.err != nil)
	}
	done := e.done
	var late <-chan time.Time
	if e.addresses != nil {
		wait := maxQueryWait - time.Since(e.queried)
		if deadline, ok := ctx.Deadline(); ok {
			wait = min(wait, time.Until(deadline)/4) // the caller still has to connect
		}
		late = time.After(wait)
	}
	e.mu.Unlock()

	select {
	case <-done:
	case <-late:
	case <-ctx.Done():
		return nil, e.asDNSError(ctx.Err())
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.addresses == nil {
		return nil, e.err
	}
	return e.addresses, nil
}

// query looks the name up, and stores the result.
//
// A partial result replaces a complete one only if it has all known addresses. That shows that the
// failing query, such as one in an unrelated search domain, does not concern this name. Later
// partial results can then change the addresses, but not delete them.
func (e *entry) query(wantsPartial bool) {
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	found := e.cache.lookUp(ctx, e.host, wantsPartial)

	e.mu.Lock()
	defer e.mu.Unlock()
	close(e.done)
	e.done = nil
	err := found.err
	isOmitted := func(a netip.Addr) bool { return !slices.Contains(found.addresses, a) }
	isContradicted := e.isComplete && slices.ContainsFunc(e.addresses, isOmitted)
	if isContradicted || (e.wasComplete && err != nil) {
		err = found.strictErr // the error of a partial lookup can look like a deletion
	}
	if err == nil {
		e.err = nil
		e.isComplete = found.strictErr == nil
		e.wasComplete = e.wasComplete || e.isComplete
		e.missingSince = time.Time{}
		e.cache.resolved.Store(time.Now().UnixNano())
		e.setAddresses(found.addresses)
		return
	}
	if e.err == nil {
		e.failingSince = e.queried
	}
	e.err = e.asDNSError(err)
	if e.err.IsNotFound {
		e.recordMissing()
	}
}

// recordMissing is called after a query has found that the name does not exist. Its addresses expire even if they
// accept connections, because another server can have received them. e.mu must be held.
func (e *entry) recordMissing() {
	if e.missingSince.IsZero() {
		e.missingSince = e.queried
	}
	otherResolved := time.Unix(0, e.cache.resolved.Load())
	if otherResolved.Sub(e.missingSince) >= deletedLifetime || time.Since(e.missingSince) >= lostZoneLifetime {
		e.setAddresses(nil)
	}
}

// Query calls lookup without a cache. It returns an error, or a new list with at least one address and
// without IPv4-mapped ones.
func Query(ctx context.Context, lookup LookupFunc, host string) ([]netip.Addr, error) {
	list, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	list = slices.Clone(list)
	for i := range list {
		list[i] = list[i].Unmap()
	}
	return list, nil
}

func (e *entry) asDNSError(err error) *net.DNSError {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return dns
	}
	dns := &net.DNSError{UnwrapErr: err, Err: err.Error(), Name: e.host}
	if errors.Is(err, context.DeadlineExceeded) {
		dns.Err, dns.IsTimeout = "i/o timeout", true
	}
	return dns
}

// setAddresses stores a list and passes it to the watchers. e.mu must be held.
func (e *entry) setAddresses(list []netip.Addr) {
	if slices.Equal(e.addresses, list) {
		return
	}
	e.addresses = list
	for _, w := range e.watchers {
		w.update(slices.Clone(list))
	}
}

func (e *entry) watch(w *watcher) (stop func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.watchers = append(e.watchers, w)
	w.update(slices.Clone(e.addresses))
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.watchers = slices.DeleteFunc(e.watchers, func(other *watcher) bool { return other == w })
	}
}

func (e *entry) recordDial(port string, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.openPorts, func(p string, at time.Time) bool { return p == port || time.Since(at) > resultLifetime })
	if err == nil {
		e.openPorts[port] = time.Now()
	}
	isOwnFault := oserr.Is(err, syscall.ECONNREFUSED) || e.cache.resolved.Load() > e.failingSince.UnixNano()
	if len(e.openPorts) == 0 && isOwnFault && e.err != nil && e.err.IsNotFound {
		e.setAddresses(nil)
	}
}

func (e *entry) failure() (f Failure, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.err == nil || e.addresses == nil || time.Since(e.queried) > resultLifetime {
		return f, false
	}
	// The text of a socket error includes its local port, which differs for each query.
	cause := e.err.Err[strings.LastIndex(e.err.Err, ":")+1:]
	return Failure{e.host, strings.TrimSpace(cause), e.failingSince}, true
}

func (e *entry) isUnused() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	idle := time.Since(e.queried)
	return len(e.watchers) == 0 && (idle > maxIdle || (e.addresses == nil && idle > queryTimeout))
}
