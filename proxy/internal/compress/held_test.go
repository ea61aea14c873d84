package compress

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

// script returns n compressible bytes, which differ for each seed only near their end.
func script(n, seed int) []byte {
	var b []byte
	for i := 0; len(b) < n; i++ {
		b = fmt.Appendf(b, "var name%d = call(%d);\n", i, i*i%97)
	}
	tail := strconv.Itoa(seed)
	return append(b[:n-len(tail)], tail...)
}

// A client is a request with an Accept-Encoding header, and the Sink for its response.
type client struct {
	accepts string
	coding  Coding
	length  int64
	body    []byte
}

func (c *client) HeaderValue(name string, at int) (string, int) {
	if name == "Accept-Encoding" && at == 0 {
		return c.accepts, 1
	}
	return "", 0
}

func (c *client) WriteHeaders(r *http1.Response, b []byte, length int64, _ bool) error {
	h := Headers{r, b}
	for coding := Gzip; coding <= Brotli; coding++ {
		if h.lists("Content-Encoding", coding.String()) {
			c.coding = coding
		}
	}
	c.length = length
	return nil
}

func (c *client) WriteBody(b []byte, _ bool) error {
	c.body = append(c.body, b...)
	return nil
}

// A transfer is one response on its way through a Writer.
type transfer struct {
	t *testing.T
	Writer
	client
	written []byte
}

type storeRig struct {
	*Compressor
	t       *testing.T
	streams bool
}

func newStoreRig(t *testing.T, memory int64) *storeRig {
	return &storeRig{Compressor: New(Settings{MinBytes: 100, MediaTypes: []string{"*"}}, memstore.New(memory)), t: t}
}

func (r *storeRig) begin(path, accepts string, length int) *transfer {
	x := &transfer{t: r.t, accepts: accepts}
	plan := Plan{Key: memstore.Key{Kind: memstore.Bodies, Path: path}, Streams: r.streams}
	if err := x.Begin(r.Compressor, &x.client, &x.client, plan, parseHeaders(r.t, "200 | Content-Type: text/css"), int64(length), false); err != nil {
		r.t.Fatal(err)
	}
	return x
}

func (x *transfer) write(part []byte) {
	x.written = append(x.written, part...)
	if x.Active() {
		x.Write(slices.Clone(part), true)
	} else {
		x.WriteBody(part, true)
	}
}

// end returns the coding of the response, and verifies that the client has received exactly what was written.
func (x *transfer) end() Coding {
	x.t.Helper()
	if x.Active() {
		x.Finish(false)
		x.Stop()
	}
	coding := x.client.coding
	isExact := bytes.Equal(x.body, x.written)
	if coding != Identity {
		isExact = DecodesTo(coding, bytes.NewReader(x.body), bytes.NewReader(x.written))
	}
	if !isExact || (x.length >= 0 && x.length != int64(len(x.body))) {
		x.t.Errorf("%d bytes as %s with the length %d are not the %d bytes of the source", len(x.body), coding, x.length, len(x.written))
	}
	return coding
}

func (r *storeRig) get(path, accepts string, body []byte) Coding {
	r.t.Helper()
	x := r.begin(path, accepts, len(body))
	for part := range slices.Chunk(body, 16<<10) {
		x.write(part)
	}
	return x.end()
}

func (r *storeRig) want(what string, got, want Coding, reused int64) {
	r.t.Helper()
	if got != want || r.Counts.Reused.Load() != reused {
		r.t.Errorf("%s: %s after %d reuses, want %s after %d", what, got, r.Counts.Reused.Load(), want, reused)
	}
}

func TestBodyIsStoredWhenItHasComeTwiceAndGetsBrotliLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, body := newStoreRig(t, 1<<20), script(20_000, 1)
		r.want("first", r.get("/a", "br, gzip", body), Gzip, 0)
		r.want("second", r.get("/a", "br, gzip", body), Gzip, 0)
		r.want("third", r.get("/a", "br, gzip", body), Gzip, 1)
		r.want("only Brotli is accepted", r.get("/a", "br", body), Identity, 2)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go r.Run(ctx)
		synctest.Wait()
		r.want("after the job", r.get("/a", "gzip, br", body), Brotli, 3)
		r.want("gzip is preferred", r.get("/a", "gzip, br;q=0.5", body), Gzip, 4)
		r.want("only gzip is accepted", r.get("/a", "gzip", body), Gzip, 5)
		r.want("neither is accepted", r.get("/a", "zstd", body), Identity, 5)
		r.want("another path", r.get("/b", "gzip, br", body), Gzip, 5)
		r.want("the last byte has changed", r.get("/a", "gzip, br", script(20_000, 2)), Gzip, 5)
	})
}

func TestPathWithManyBodiesPassesUnchangedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStoreRig(t, 1<<20)
		r.get("/a", "gzip", script(2000, 0))
		for user := range maxBodies + 1 {
			r.want("one of the first bodies", r.get("/a", "gzip", script(2000, user)), Gzip, 0)
		}
		r.want("a further body", r.get("/a", "gzip", script(2000, 9)), Identity, 0)
		r.want("the stored body", r.get("/a", "gzip", script(2000, 0)), Gzip, 1)
		r.streams = true
		r.want("with a rule", r.get("/a", "gzip", script(2000, 9)), Gzip, 1)
		r.streams = false
		synctest.Sleep(variationPeriod)
		r.want("after the period", r.get("/a", "gzip", script(2000, 9)), Gzip, 1)
	})
}

func TestBodiesBeyondTheCPUBudgetPassUnchanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, body := newStoreRig(t, 32<<20), make([]byte, newBytesBurst/8)
		for _, path := range []string{"/a", "/a", "/3", "/4", "/5", "/6", "/7", "/8"} {
			r.want(path, r.get(path, "gzip", body), Gzip, 0)
		}
		r.want("beyond the budget", r.get("/9", "gzip", body), Identity, 0)
		r.want("a stored body", r.get("/a", "gzip", body), Gzip, 1)
		synctest.Sleep(time.Second)
		r.want("a second later", r.get("/9", "gzip", body), Gzip, 1)
	})
}

func TestShortBodiesSpendNoCPUBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStoreRig(t, 1<<20)
		for range 2 * newBytesBurst / maxWrite {
			x := r.begin("/short", "gzip", -1)
			x.write(script(50, 1))
			x.end()
		}
		r.want("a script", r.get("/a", "gzip", script(2000, 1)), Gzip, 0)
	})
}

func TestPathWhoseWorkerAlwaysPausesIsNoLongerHeld(t *testing.T) {
	r := newStoreRig(t, 1<<20)
	for i := range maxBodies + 2 {
		x := r.begin("/a", "gzip", 2000)
		if want := i <= maxBodies; x.Active() != want {
			t.Errorf("response %d: want held = %t", i, want)
		}
		x.write(script(2000, 1))
		x.Flush()
		x.end()
	}
	if used := r.store.Used(); used > 1000 {
		t.Errorf("the responses have left %d bytes", used)
	}
}

func TestBodyNeedsItsMemoryOnlyOnce(t *testing.T) {
	r, body := newStoreRig(t, 1<<20), make([]byte, 600_000)
	for i := range 3 {
		r.want("a body of more than half the limit", r.get("/a", "gzip", body), Gzip, int64(i/2))
	}
}

func TestBodyThatContinuesLikeAnotherIsNotTakenForIt(t *testing.T) {
	r := newStoreRig(t, 1<<20)
	of := func(start, end string) []byte {
		return []byte(strings.Repeat(start, 16<<10) + strings.Repeat(end, 16<<10))
	}
	for _, body := range [][]byte{of("a", "b"), of("c", "d")} {
		r.get("/a", "gzip", body)
		r.get("/a", "gzip", body)
	}
	r.want("a mixture", r.get("/a", "gzip", of("a", "d")), Gzip, 0)
	r.want("the other mixture", r.get("/a", "gzip", of("c", "b")), Gzip, 0)
}

func TestBodiesBeyondTheMemoryLimitPassUnchanged(t *testing.T) {
	r, body := newStoreRig(t, 1<<20), script(600_000, 1)
	slow := r.begin("/slow", "gzip", len(body))
	r.want("beside a held body", r.get("/a", "gzip", body), Identity, 0)
	slow.Stop()
	if used := r.store.Used(); used != 0 {
		t.Errorf("an aborted response has left %d bytes", used)
	}
	r.want("after it", r.get("/a", "gzip", body), Gzip, 0)
	r.want("a body that is too long", newStoreRig(t, 64<<20).get("/a", "gzip", make([]byte, MaxStored+1)), Identity, 0)
}

func TestIncompressibleBodyIsSentAsItIs(t *testing.T) {
	r, body := newStoreRig(t, 1<<20), make([]byte, 5000)
	rand.NewChaCha8([32]byte{}).Read(body)
	for i := range 3 {
		r.want("random bytes", r.get("/a", "gzip, br", body), Identity, int64(i/2))
	}
}

func TestHeldBodyIsDueAfterAPauseOrASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, began := newStoreRig(t, 1<<20).begin("/a", "gzip", -1), time.Now()
		for _, want := range []int{250, 450, 650, 850, 1000} {
			x.write(script(200, 1))
			if got := x.FlushAt().Sub(began); got != time.Duration(want)*time.Millisecond {
				t.Errorf("due after %s, want %d ms", got, want)
			}
			synctest.Sleep(200 * time.Millisecond)
		}
		x.Flush()
		if x.Active() || len(x.body) != 1000 {
			t.Errorf("%d bytes have arrived after the flush", len(x.body))
		}
	})
}

// The bodies of one path are prefixes of each other, or differ only near their end.
func TestEveryClientGetsExactlyItsOwnBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 1))
		r := newStoreRig(t, 1<<20)
		long := script(70_000, 1)
		bodies := [][]byte{long, long[:40_000], long[:40_001], script(70_000, 2), script(40_000, 3), long[:50]}
		codings := map[Coding]int{}
		for range 1500 {
			synctest.Sleep(time.Minute)
			r.streams = random.IntN(4) == 0
			body := bodies[min(random.IntN(len(bodies)), random.IntN(len(bodies)))]
			length := []int{len(body), -1}[random.IntN(2)]
			x := r.begin("/"+strconv.Itoa(random.IntN(2)), []string{"gzip", "br, gzip", "zstd, br", ""}[random.IntN(4)], length)
			for part := range slices.Chunk(body, 1000+random.IntN(80_000)) {
				x.write(part)
				if random.IntN(20) == 0 {
					x.Flush()
				}
			}
			codings[x.end()]++
		}
		if r.Counts.Reused.Load() < 200 || codings[Gzip] < 300 || codings[Identity] < 300 {
			t.Errorf("%d reuses, and the codings %v", r.Counts.Reused.Load(), codings)
		}
	})
}

func TestBrotliJobEndsWithItsContext(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if encodeBrotli(ctx, script(1000, 1)) != nil {
		t.Error("the job has continued")
	}
}

func TestOnlyTheWholeContentCountsAsDecoded(t *testing.T) {
	body := script(40_000, 1)
	encoded := New(Settings{}, nil).gzipWhole(body)
	for name, c := range map[string]struct {
		encoded, content []byte
		want             bool
	}{
		"equal":             {encoded, body, true},
		"shorter content":   {encoded, body[:len(body)-1], false},
		"longer content":    {encoded, append(slices.Clone(body), 0), false},
		"other content":     {encoded, script(40_000, 2), false},
		"without a trailer": {encoded[:len(encoded)-8], body, false},
		"empty":             {nil, nil, false},
	} {
		if DecodesTo(Gzip, bytes.NewReader(c.encoded), bytes.NewReader(c.content)) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
	}
}
