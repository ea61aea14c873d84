package standin

import (
	"io"
	"net"
	"net/http"
	"sync/atomic"
)

// A Collector is an OTLP/HTTP endpoint that discards its spans.
type Collector struct {
	http.Server
	Exports atomic.Int64
}

// StartCollector starts a Collector on 127.0.0.1.
func StartCollector() (*Collector, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	c := new(Collector)
	c.Addr, c.Handler = l.Addr().String(), http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		c.Exports.Add(1)
	})
	go c.Serve(l)
	return c, nil
}
