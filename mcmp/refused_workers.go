package mcmp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Refused is a worker that a replica has refused lately, so that the worker or one of its applications may
// be out of service. All texts are fit for people.
type Refused struct {
	Worker string // its JVMRoute, "" without one
	Source string
	Why    string // Port field has bad value (Port=0)
	At     time.Time
}

const (
	refusedFor = 10 * time.Minute
	maxRefused = 100 // workers that are remembered
)

// refusals remembers the workers that were refused, until they are accepted or refusedFor is over.
type refusals struct {
	mu   sync.Mutex
	last map[refusalKey]Refused // guarded by mu
}

type refusalKey struct{ source, worker string }

func (rs *refusals) add(r Refused) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.last == nil {
		rs.last = map[refusalKey]Refused{}
	}
	key := refusalKey{r.Source, r.Worker}
	if _, known := rs.last[key]; !known && len(rs.last) >= maxRefused {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(rs.last)), func(a, b refusalKey) int { return rs.last[a].At.Compare(rs.last[b].At) })
		delete(rs.last, oldest)
	}
	rs.last[key] = r
}

// accepted forgets a worker whose CONFIG was accepted. If something else of it is still wrong, it is refused
// again at once.
func (rs *refusals) accepted(source, worker string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.last, refusalKey{source, printable(worker)})
}

// Refused lists the workers that this replica has refused in the last 10 minutes and not accepted since, the
// last one first.
func (s *Server) Refused() []Refused {
	s.refusals.mu.Lock()
	defer s.refusals.mu.Unlock()
	maps.DeleteFunc(s.refusals.last, func(_ refusalKey, r Refused) bool { return time.Since(r.At) >= refusedFor })
	return slices.SortedFunc(maps.Values(s.refusals.last), func(a, b Refused) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Worker, b.Worker))
	})
}

// refuseMessage logs that a complete message was refused. It remembers the worker if the message is to blame.
// That a worker is not known is the usual reason to send a CONFIG.
func (s *Server) refuseMessage(ctx context.Context, source netip.Addr, method string, body []byte, err error) {
	e, worker := refusal(err), routeIn(body)
	s.refuse(ctx, source, worker, method, e.Type, err)
	_, command := ops[method]
	if e.Type == typeGeneral || !command || !errors.As(err, new(*Error)) || e.Type == typeMem && method != methodConfig {
		return
	}
	why := cmp.Or(e.reason, e.Mess)
	what := e.Holder
	if what == "" && e.Field != "" {
		what = e.Field + "=" + e.Value
	}
	if what != "" {
		why += " (" + what + ")"
	}
	s.refusals.add(Refused{Worker: printable(worker), Source: source.String(), Why: short(why, worker), At: time.Now()})
}

// refuse logs that a message was refused, at most once a minute for each source, worker, type and field.
func (s *Server) refuse(ctx context.Context, source netip.Addr, worker, command, kind string, err error) {
	args := []any{"source", source.String(), "command", command, "type", kind, "error", short(err.Error(), worker)}
	key := source.String() + " " + kind + " " + worker
	if worker != "" {
		args = append(args, "worker", printable(worker))
	}
	if e, ok := errors.AsType[*Error](err); ok && e.Field != "" {
		args = append(args, "field", e.Field, "value", e.Value)
		key += " " + e.Field
		if e.Holder != "" {
			args = append(args, "holder", e.Holder)
		}
	}
	if s.refused.first(key) {
		s.log.WarnContext(ctx, "message refused", args...)
	}
}

// routeIn returns the JVMRoute in a body that may be unreadable, "" if it has none.
func routeIn(body []byte) string {
	for piece := range bytes.SplitSeq(body, []byte("&")) {
		if name, value, _ := bytes.Cut(piece, []byte("=")); strings.EqualFold(decode(name), "jvmroute") {
			return decode(value)
		}
	}
	return ""
}

// printable makes a value of a message fit for a log and a terminal: control characters are escaped, and a
// long value is cut.
func printable(value string) string {
	const most = 60
	quoted := strconv.Quote(value[:min(len(value), 4*most)])
	runes := []rune(quoted[1 : len(quoted)-1])
	if len(runes) <= most {
		return string(runes)
	}
	return string(runes[:most-1]) + "…"
}

// short makes a text fit for people that may have the name of a worker in it.
func short(text, worker string) string {
	if worker == "" {
		return text
	}
	return strings.ReplaceAll(text, worker, printable(worker))
}

// in adds to an error which field of a message is wrong.
func (p pair) in(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		e.Field, e.Value = printable(p.name), printable(p.value)
	}
	return err
}

// held adds to the refusal of a CONFIG by the state which worker has its name or its address.
func (s *Server) held(c fsm.Command, err error) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Type != typeMem || c.Op != fsm.OpConfig {
		return err
	}
	for _, n := range rivals(s.c.State(), c) {
		if slices.Contains(c.Gone, n.Route) {
			continue
		}
		e.Field, e.Value = "Host", printable(addressOf(c.Config))
		e.Holder = printable(string(n.Route)) + " is at " + printable(n.Config.URL())
		if n.Route == c.Route {
			e.Field, e.Value = "JVMRoute", printable(string(c.Route))
			break // the state looks at the name first
		}
	}
	return err
}
