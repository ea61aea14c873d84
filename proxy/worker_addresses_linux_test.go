package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
)

// serveOnTwoAddresses starts servers that respond with their address, and returns their common port.
func serveOnTwoAddresses(t *testing.T) (port string) {
	port = "0"
	for _, address := range []string{"127.0.0.2", "127.0.0.3"} {
		l, err := net.Listen("tcp", address+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ = net.SplitHostPort(l.Addr().String())
		respond := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, address) }
		s := &http.Server{Handler: http.HandlerFunc(respond), Protocols: onlyHTTP2()}
		s.Protocols.SetHTTP1(true)
		go s.Serve(l)
		t.Cleanup(func() { s.Close() })
	}
	return port
}

func TestAffinityCookieKeepsAClientOnOneAddressOfAStaticWorker(t *testing.T) {
	original := dnscache.System
	t.Cleanup(func() { dnscache.System = original })
	dnscache.System = dnscache.New(func(context.Context, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3")}, nil
	})
	for name, c := range map[string]struct {
		workerCookie string
		app          fsm.Application
		moves        bool
	}{
		"cookie of the worker":      {workerCookie: "ROUTEID"},
		"cookie of the application": {app: fsm.Application{SessionCookie: "ROUTEID"}},
		"HTTP/2":                    {app: fsm.Application{SessionCookie: "ROUTEID", Protocol: fsm.ProtocolHTTP2}},
		"no cookie":                 {moves: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, trustLoopback)
			r.setApplication(c.app)
			r.register("w1", &worker{addr: "twins:" + serveOnTwoAddresses(t)}, func(n *fsm.NodeConfig) { n.Fixed, n.Cookie = true, c.workerCookie })
			r.get("/").want(t, 200, "127.0.0.") // resolves the name, as a health check would
			moves, used := 0, map[string]bool{}
			for i := range 20 {
				client := fmt.Sprint("X-Forwarded-For: 192.0.2.", i)
				first := r.get("/", client).text
				used[first] = true
				for range 8 {
					if r.get("/", client, "Cookie: ROUTEID=.w1").text != first {
						moves++
					}
				}
			}
			if (moves > 0) != c.moves || len(used) != 2 {
				t.Errorf("%d of 160 requests have changed the address, and the clients began at %v", moves, used)
			}
		})
	}
}
