package proxy

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/route"
)

// A field outside requestState survives exchange.reset, and could leak one client's data to another.
// Adding such a field must therefore be a deliberate decision, recorded here.
func TestExchangeFieldsOutsideRequestStateAreListed(t *testing.T) {
	const (
		setAtCreation    = "p shard gone goneWhileDialling "
		setByConnection  = "tuning l downstream h1 h2 peer pinned "
		emptiedByReset   = "requestState observed req body matched cookies response upstreamBuf upstreamBufLen out buffers "
		writtenBeforeUse = "spot pump resp http1 scratch"
	)
	listed := strings.Fields(setAtCreation + setByConnection + emptiedByReset + writtenBeforeUse)
	typ := reflect.TypeFor[exchange]()
	for field := range typ.Fields() {
		if name := field.Name; !slices.Contains(listed, name) {
			t.Errorf("exchange.%s survives reset: move it to requestState, or list it in this test", name)
		}
	}
	if len(listed) != typ.NumField() {
		t.Errorf("the test lists %d fields, but exchange has %d", len(listed), typ.NumField())
	}
}

// The exchange is about half of the memory of a parked request. The limit is a size class of the
// allocator, less the header that it adds.
func TestExchangeFitsSizeClass(t *testing.T) {
	if size := reflect.TypeFor[exchange]().Size(); size > 3456-8 {
		t.Errorf("an exchange has %d bytes: move what a parked request does not need to ioBuffers", size)
	}
}

func TestExchangeResetClearsRequestValues(t *testing.T) {
	p := &Proxy{stats: newStats()}
	x, fresh := p.newExchange(), p.newExchange()
	setNonZero(reflect.ValueOf(&x.requestState).Elem())
	setNonZero(reflect.ValueOf(&x.body).Elem())
	x.body.x, fresh.body.x = nil, nil
	x.body.slow = false
	x.result.cause, x.cookies, x.response.setCookie = io.EOF, []string{"a=b"}, []byte("c=d")
	x.acquireBuffers()
	x.reset()

	fresh.dispatch.x, fresh.attempt.x = x, x
	if !reflect.DeepEqual(x.requestState, fresh.requestState) {
		t.Errorf("requestState is %+v, want %+v", x.requestState, fresh.requestState)
	}
	if n := len(x.cookies) + len(x.response.setCookie) + len(x.out) + len(x.body.chunks.Fields) + len(x.body.chunks.Trailers); n != 0 {
		t.Errorf("%d elements remain in the reused slices, want 0", n)
	}
	x.body.chunks.Fields, x.body.chunks.Trailers = nil, nil // reset keeps these slices' memory, so exclude them from the comparison
	if !reflect.DeepEqual(x.body, fresh.body) {
		t.Errorf("body is %+v, want %+v", x.body, fresh.body)
	}
}

// setNonZero sets the addressable value v, including unexported fields, to something other than its
// zero value. It skips interfaces, functions, maps and arrays.
func setNonZero(v reflect.Value) {
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
	switch {
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("stale")
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			setNonZero(field)
		}
	}
}

// A stubClient is the downstream of an exchange that a test drives itself.
type stubClient struct {
	downstream
	gone bool
}

func (*stubClient) multiplexed() bool    { return true }
func (c *stubClient) disconnected() bool { return c.gone }

// probeOnDemand enables health checks, but postpones the periodic ones.
func probeOnDemand(c *Config) {
	c.Upstream.Health = Health{Probe: "options", Interval: 100_000 * time.Hour}
}

// routedExchange starts a proxy with the given number of healthy workers. It also returns a GET
// that has been routed to w1, the worker of its session, but has not been sent.
func routedExchange(t *testing.T, workers int) (*rig, *exchange) {
	r := startProxy(t, probeOnDemand)
	for i := range workers {
		r.register(fmt.Sprint("w", i+1), startWorker(t, respondWithName("ok")))
	}
	x := r.newExchange()
	x.tuning, x.downstream, x.timing.start = r.tuning.Load(), new(stubClient), time.Now()
	x.req.method, x.result.sessionRoute = "GET", "w1"
	x.facts.Reuse("localhost", []string{"JSESSIONID=x.w1"}, nil)
	x.facts.Path = route.Path{Match: "/", Target: "/"}
	x.attempt.decision, x.attempt.target = route.Decide(r.Table(), &x.facts), r.workers.targetOf("w1")
	if !x.attempt.decision.Sticky {
		t.Fatalf("the decision is %+v", x.attempt.decision)
	}
	return r, x
}
