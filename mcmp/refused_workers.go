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

// Refused describes a worker whose message a replica has recently rejected, so that the worker or
// one of its contexts may be out of service. All strings are sanitized for display.
type Refused struct {
	Worker string // its JVMRoute, or "" if the message had none
	Source string
	Why    string // for example "Port field has bad value (Port=0)"
	At     time.Time

	ofConfig     bool // the rejected message was CONFIG, or had the conflict that a CONFIG would have
	exceedsGrant bool // see Error
}

const (
	refusalTTL = 10 * time.Minute
	maxRefused = 100 // maximum number of workers tracked
)

// refusals tracks rejected workers until they are accepted or refusalTTL expires.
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

// forgetWorker removes a worker whose CONFIG was accepted. If another of its messages is still
// invalid, that message adds it again right away.
func (rs *refusals) forgetWorker(source, worker string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.last, refusalKey{source, toPrintable(worker)})
}

// hasConflict reports whether a worker's CONFIG has recently been refused, and none has been accepted since.
func (rs *refusals) hasConflict(source string, worker fsm.JVMRoute) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.last[refusalKey{source, toPrintable(string(worker))}]
	return r.ofConfig && !r.exceedsGrant && time.Since(r.At) < refusalTTL
}

// Registered tells the server that the cluster has applied a worker's CONFIG, which any replica may have
// received. This ends an earlier refusal of that worker's CONFIG. The refusal of another message remains,
// because this replica can reject a message that follows CONFIG before it has applied the CONFIG.
func (s *Server) Registered(source string, worker fsm.JVMRoute) {
	s.refusals.mu.Lock()
	defer s.refusals.mu.Unlock()
	key := refusalKey{source, toPrintable(string(worker))}
	if s.refusals.last[key].ofConfig {
		delete(s.refusals.last, key)
	}
}

// Refused returns the workers that this replica has rejected in the last 10 minutes and not
// accepted since, most recent first.
func (s *Server) Refused() []Refused {
	s.refusals.mu.Lock()
	defer s.refusals.mu.Unlock()
	maps.DeleteFunc(s.refusals.last, func(_ refusalKey, r Refused) bool { return time.Since(r.At) >= refusalTTL })
	return slices.SortedFunc(maps.Values(s.refusals.last), func(a, b Refused) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Worker, b.Worker))
	})
}

// recordRefusal logs a rejected message, and adds the worker to the list of refused workers if the
// message itself was at fault. A MEM error for a message other than CONFIG is listed only if it names
// a conflict, because it is otherwise the normal prompt for an unknown worker to register.
func (s *Server) recordRefusal(ctx context.Context, source netip.Addr, method string, body []byte, err error) {
	e := toProtocolError(err)
	worker := routeIn(body)
	s.logRefusal(ctx, source, worker, method, e.Type, err)
	_, isCommand := ops[method]
	ofConfig := method == methodConfig || e.Holder != ""
	blamesMessage := e.Type != typeGeneral && errors.As(err, new(*Error))
	isPromptToRegister := e.Type == typeMem && !ofConfig
	if !isCommand || !blamesMessage || isPromptToRegister {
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
	s.refusals.add(Refused{
		Worker:       toPrintable(worker),
		Source:       source.String(),
		Why:          sanitizeWorkerName(why, worker),
		At:           time.Now(),
		ofConfig:     ofConfig,
		exceedsGrant: e.exceedsGrant,
	})
}

// logRefusal logs a rejected message, at most once a minute for each combination of source, worker,
// type and field.
func (s *Server) logRefusal(ctx context.Context, source netip.Addr, worker, command, kind string, err error) {
	args := []any{"source", source.String(), "command", command, "type", kind, "error", sanitizeWorkerName(err.Error(), worker)}
	key := source.String() + " " + kind + " " + worker
	if worker != "" {
		args = append(args, "worker", toPrintable(worker))
	}
	if e, ok := errors.AsType[*Error](err); ok && e.Field != "" {
		args = append(args, "field", e.Field, "value", e.Value)
		key += " " + e.Field
		if e.Holder != "" {
			args = append(args, "holder", e.Holder)
		}
	}
	if s.refusalLog.shouldLog(key) {
		s.log.WarnContext(ctx, "message refused", args...)
	}
}

// routeIn extracts the JVMRoute from a possibly malformed body. It returns "" if there is none.
func routeIn(body []byte) string {
	for piece := range bytes.SplitSeq(body, []byte("&")) {
		if name, value, _ := bytes.Cut(piece, []byte("=")); strings.EqualFold(decodeFormValue(name), "jvmroute") {
			return decodeFormValue(value)
		}
	}
	return ""
}

// toPrintable makes a value safe for logs and terminals by escaping control characters and
// truncating it.
func toPrintable(value string) string {
	const most = 60
	quoted := strconv.Quote(value[:min(len(value), 4*most)])
	runes := []rune(quoted[1 : len(quoted)-1])
	if len(runes) <= most {
		return string(runes)
	}
	return string(runes[:most-1]) + "…"
}

// sanitizeWorkerName replaces each occurrence of worker in text with its printable form.
func sanitizeWorkerName(text, worker string) string {
	if worker == "" {
		return text
	}
	return strings.ReplaceAll(text, worker, toPrintable(worker))
}

// annotateError records p as the offending field in err.
func (p pair) annotateError(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		e.Field, e.Value = toPrintable(p.name), toPrintable(p.value)
	}
	return err
}

// annotateConflict adds to the error of a rejected CONFIG which worker already has the route or the
// address.
func annotateConflict(st *fsm.State, c fsm.Command, err error) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Type != typeMem || c.Op != fsm.OpConfig {
		return err
	}
	for _, n := range conflictingNodes(st, c) {
		if slices.Contains(c.Gone, n.Route) {
			continue
		}
		e.Field, e.Value = "Host", toPrintable(addressOf(c.Config))
		e.Holder = describeHolder(n)
		if n.Route == c.Route {
			e.Field, e.Value = "JVMRoute", toPrintable(string(c.Route))
			break // a route conflict takes precedence, as it does in the state machine
		}
	}
	return err
}
