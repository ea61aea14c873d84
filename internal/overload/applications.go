package overload

import (
	"cmp"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// Applications holds a Queue for each item of shared.applications that has a limit.
type Applications struct {
	log      *slog.Logger
	replicas atomic.Int64 // the number that serve traffic
	current  atomic.Pointer[index]
	metrics

	approver atomic.Pointer[approver] // nil until another process has replaced this one
	lastAsk  atomic.Uint64

	mu sync.Mutex // serializes Update and Share
}

// An index is the immutable set of the applications for one version of the shared settings.
type index struct {
	settings *fsm.Settings
	list     []*Application
	byItem   map[*fsm.Application]*Application
	byName   map[string]*Application
}

// An Application is a Queue with this replica's share of an application's limits.
type Application struct {
	Queue
	set                  *Applications
	name, context, alias string

	settings fsm.Concurrency // guarded by Queue.mu, like the next fields
	usable   usable
	recent
	inherited map[string][]*Ticket // the slots of old processes, by worker
	asks      []pendingAsk         // the requests that wait in AwaitApproval
}

// usable holds what the limits leave after the slots of silent peers. A limit that is whole has 0.
type usable struct{ perWorker, total int }

// NewApplications returns an empty set for a replica that has no peers yet.
func NewApplications(log *slog.Logger) *Applications {
	s := &Applications{log: log, metrics: newMetrics()}
	s.replicas.Store(1)
	s.current.Store(new(index))
	return s
}

// NameOf identifies an item across versions of the settings, as in "shop.example/shop in balancer b".
func NameOf(item *fsm.Application) string {
	name := strings.Join(item.Hosts, ",") + item.Context
	if item.Balancer != "" {
		name += " in balancer " + item.Balancer
	}
	return name
}

// Of returns the Application for an item that has a limit, or nil if Update does not know that limit.
func (s *Applications) Of(item *fsm.Application) *Application {
	x := s.current.Load()
	if a := x.byItem[item]; a != nil {
		return a
	}
	return x.byName[NameOf(item)] // the settings are being replaced
}

// IsEmpty reports whether no application has a limit.
func (s *Applications) IsEmpty() bool { return len(s.current.Load().list) == 0 }

// Update applies the shared settings. An application keeps its queue if its limits change.
func (s *Applications) Update(settings *fsm.Settings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.current.Load(); old.settings != settings {
		next := s.newIndex(old, settings)
		s.current.Store(next)
		for _, a := range old.list {
			if next.byName[a.name] == nil {
				a.noteRecovery(0)
			}
		}
	}
}

func (s *Applications) newIndex(old *index, settings *fsm.Settings) *index {
	x := &index{settings: settings, byItem: map[*fsm.Application]*Application{}, byName: map[string]*Application{}}
	for i := range settings.Applications {
		item := &settings.Applications[i]
		if !item.Concurrency.IsLimited() {
			continue
		}
		a := old.byName[NameOf(item)]
		if a == nil {
			a = &Application{set: s, name: NameOf(item), context: strings.ToValidUTF8(item.Context, "?")}
			if len(item.Hosts) > 0 {
				a.alias = strings.ToValidUTF8(cmp.Or(appid.MainOf(item.Hosts...), item.Hosts[0]), "?")
			}
			a.workers, a.round = map[string]*limit{}, 1
			s.addSeries(a.context, a.alias)
		}
		a.configure(item.Concurrency, int(s.replicas.Load()))
		x.list, x.byItem[item], x.byName[a.name] = append(x.list, a), a, a
	}
	return x
}

// configure changes the limits. This replica keeps its fraction of each.
func (a *Application) configure(next fsm.Concurrency, replicas int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	rescale := func(l *limit, from, to int) {
		if from == to {
			return
		}
		if l.claim = equalShare(to, replicas); from > 0 && to > 0 {
			l.claim = max(1, int(int64(l.size)*int64(to)/int64(from)))
		}
		a.resize(l, l.claim)
	}
	rescale(&a.total, a.settings.Total, next.Total)
	for _, l := range a.workers {
		rescale(l, a.settings.PerWorker, next.PerWorker)
	}
	a.settings, a.initial, a.bounded, a.capacity = next, equalShare(next.PerWorker, replicas), true, next.Queue
}

// RemoveWorker frees the slots of a worker that has been removed, even if its requests are still running.
func (s *Applications) RemoveWorker(worker string) {
	for _, a := range s.current.Load().list {
		a.mu.Lock()
		a.removeWorker(worker)
		a.mu.Unlock()
	}
}

// Timeout returns how long a request may wait for the slots of an application.
func Timeout(c *fsm.Concurrency, session bool) time.Duration {
	if session {
		return time.Duration(c.QueueTimeout) * time.Millisecond
	}
	return time.Duration(c.NewSessionTimeout) * time.Millisecond
}

func describeLimits(perWorker, total int) string {
	var limits []string
	if perWorker > 0 {
		limits = append(limits, strconv.Itoa(perWorker)+" on each worker")
	}
	if total > 0 {
		limits = append(limits, strconv.Itoa(total)+" in total")
	}
	return strings.Join(limits, " and ")
}

// Describe states the limits, and how long a request may wait.
func Describe(c *fsm.Concurrency, session bool) string {
	text := "requests in flight are limited to " + describeLimits(c.PerWorker, c.Total)
	if timeout := Timeout(c, session); timeout == 0 || c.Queue == 0 {
		return text + "; beyond that, this one receives 503"
	} else if session {
		return text + "; this one has priority, and waits for up to " + timeout.String()
	}
	return text + "; this one has no session, and waits for up to " + Timeout(c, false).String()
}
