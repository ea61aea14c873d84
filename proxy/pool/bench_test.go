package pool

import (
	"sync/atomic"
	"testing"
)

func benchmarkPool(b *testing.B, n int) *Pool {
	w := newWorker(b, "127.0.0.1:0", nil)
	p := newPool(b, Config{Address: w.address(), MaxIdle: -1, Sent: new(atomic.Int64), Received: new(atomic.Int64)})
	conns := make([]*Conn, n)
	for i := range conns {
		conns[i] = open(b, p)
	}
	for _, c := range conns {
		p.Put(c, 600)
	}
	b.ReportAllocs()
	b.ResetTimer()
	return p
}

func BenchmarkGetPut(b *testing.B) {
	p := benchmarkPool(b, 64)
	for b.Loop() {
		p.Put(p.Get(Criteria{}), -1)
	}
}

func BenchmarkGetPutParallel(b *testing.B) {
	p := benchmarkPool(b, 64)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			p.Put(p.Get(Criteria{}), -1)
		}
	})
}

func BenchmarkOpenDrop(b *testing.B) {
	p := benchmarkPool(b, 0)
	for b.Loop() {
		c, err := p.Open(Criteria{}, nil, nil)
		if err != nil {
			b.Fatal(err)
		}
		p.Drop(c, true)
	}
}

// BenchmarkSweep measures one sweep that probes 64 idle connections.
func BenchmarkSweep(b *testing.B) {
	p := benchmarkPool(b, 64)
	now := p.epoch
	for b.Loop() {
		p.Sweep(now)
	}
}
