package proxy

import (
	"fmt"
	"testing"
)

// BenchmarkWorkerProtocols compares HTTP and AJP with one keep-alive client. The time includes the
// client and the worker, which differ only in their protocol.
func BenchmarkWorkerProtocols(b *testing.B) {
	for _, size := range []int{0, 10 << 10, 100 << 10} {
		for _, protocol := range []string{"http", "ajp"} {
			b.Run(fmt.Sprintf("%d/%s", size, protocol), func(b *testing.B) { benchmarkProtocol(b, size, protocol) })
		}
	}
}

func benchmarkProtocol(b *testing.B, size int, protocol string) {
	load := leanLoad{client: "HTTP1", worker: protocol, body: size, response: 1 << 10, concurrent: 1}
	roundTrip := load.dial(b, load.start(b, nil))
	b.ReportAllocs()
	for b.Loop() {
		if err := roundTrip(); err != nil {
			b.Fatal(err)
		}
	}
}
