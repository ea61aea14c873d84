package compress

import (
	"bytes"
	"compress/gzip"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestChooseFollowsWeights(t *testing.T) {
	for header, want := range map[string][2]Coding{ // for one block, and for a longer body
		"":                           {Identity, Identity},
		"br, deflate, notgzip":       {Identity, Identity},
		"GZIP":                       {Gzip, Gzip},
		"x-gzip":                     {Gzip, Gzip},
		"zstd":                       {Zstd, Zstd},
		"gzip, deflate, br, zstd":    {Zstd, Gzip},
		"gzip;q=0.5 , zstd ; Q=0.6":  {Zstd, Zstd},
		"gzip, zstd;q=0.999":         {Gzip, Gzip},
		"gzip;q=0":                   {Identity, Identity},
		"gzip;q=0.000, *":            {Zstd, Zstd},
		"*":                          {Gzip, Gzip},
		"*;q=0, gzip;q=0.1":          {Gzip, Gzip},
		"identity, gzip;q=0.5":       {Identity, Identity},
		"identity;q=0, gzip;q=0.5":   {Gzip, Gzip},
		"gzip;q=NaN, zstd;q=2, *;q=": {Identity, Identity},
		"gzip;q=1, zstd;x=1":         {Gzip, Gzip},
		"gzip;q=-1, zstd;q=-1":       {Identity, Identity},
	} {
		var a Accepted
		a.Add(header)
		if got := [2]Coding{a.Choose(true), a.Choose(false)}; got != want {
			t.Errorf("%q: got %v, want %v", header, got, want)
		}
	}
}

// The proxy decides whether to compress before it knows the length of the body.
func FuzzAcceptEncoding(f *testing.F) {
	f.Add("gzip;q=0.5, zstd, *;q=0, identity")
	f.Fuzz(func(t *testing.T, header string) {
		var a Accepted
		a.Add(header)
		short, long := a.Choose(true), a.Choose(false)
		if (short == Identity) != (long == Identity) || (short != Identity && !(a.weightOf(short) > 0 && a.weightOf(long) > 0)) {
			t.Errorf("%q: %v and %v", header, short, long)
		}
	})
}

// After every block, a decoder must be able to return all input so far.
func TestEveryBlockCanBeDecoded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	defer decoder.Close()
	for level := 1; level <= 9; level++ {
		c := New(Settings{GzipLevel: level}, nil)
		for _, coding := range []Coding{Gzip, Zstd, Gzip} {
			s := c.NewStream()
			var input, output, got []byte
			for left := random.IntN(4); left >= 0; left-- {
				block, alphabet := make([]byte, []int{0, 1, 300, BlockSize}[random.IntN(4)]), []int{3, 256}[random.IntN(2)]
				for i := range block {
					block[i] = byte(random.IntN(alphabet))
				}
				s.Add(block)
				input, output = append(input, block...), append(output, s.Encode(coding, left == 0)...)
				var err error
				if coding == Zstd {
					got, err = decoder.DecodeAll(output, nil)
				} else {
					r, _ := gzip.NewReader(bytes.NewReader(output))
					r.Multistream(false) // browsers read only one member
					got, err = io.ReadAll(r)
				}
				if !bytes.Equal(got, input) || (left == 0 && err != nil) {
					t.Fatalf("%v at level %d: %d of %d bytes decoded: %v", coding, level, len(got), len(input), err)
				}
			}
			s.Release()
		}
	}
}

// This is the bound that the manual states for slow clients.
func TestWaitingStreamsStayWithinTheMemoryBound(t *testing.T) {
	const streams, bytesPerStream, bytesPerEncoders = 200, 136 << 10, 3 << 20
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the pools keep encoders for each CPU that the test happens to run on
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	block := make([]byte, BlockSize)
	rand.NewChaCha8([32]byte{}).Read(block)
	c, before := New(Settings{MaxConcurrent: streams}, nil), heap()
	var waiting []*Stream
	for s := c.NewStream(); s != nil && len(waiting) <= streams; s = c.NewStream() {
		s.Add(block)
		s.Encode(Gzip+Coding(len(waiting)%2), false)
		waiting = append(waiting, s)
	}
	used := heap() - before
	t.Logf("%d streams use %d KiB", len(waiting), used>>10)
	if len(waiting) != streams || used > streams*bytesPerStream+bytesPerEncoders {
		t.Errorf("%d streams use %d KiB", len(waiting), used>>10)
	}
	if waiting[0].Release(); c.NewStream() == nil {
		t.Error("a released stream still counts")
	}
	runtime.KeepAlive(waiting)
}
