// Package dnstest replaces the name server of a test's process.
package dnstest

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/dnscache"
)

// A Server gives the same response for every name.
type Server struct{ response atomic.Pointer[response] }

type response struct {
	addresses []netip.Addr
	err       error
}

// Install makes dnscache.System resolve every name to 127.0.0.1 until the test ends. The test must not
// be parallel.
func Install(t testing.TB) *Server {
	s, original := new(Server), dnscache.System
	s.Answer("127.0.0.1")
	dnscache.System = dnscache.New(func(context.Context, string) ([]netip.Addr, error) {
		r := s.response.Load()
		return r.addresses, r.err
	})
	t.Cleanup(func() { dnscache.System = original })
	return s
}

// Answer makes queries return an address.
func (s *Server) Answer(address string) {
	s.response.Store(&response{addresses: []netip.Addr{netip.MustParseAddr(address)}})
}

// Fail makes queries end in SERVFAIL.
func (s *Server) Fail() { s.response.Store(&response{err: &net.DNSError{Err: "server misbehaving"}}) }

// DeleteNames makes queries end in NXDOMAIN.
func (s *Server) DeleteNames() { s.response.Store(&response{}) }

// CheckOutage calls connect with the host name and port of an HTTP server that closes each connection,
// first while DNS works and then while it fails. Both calls must succeed.
func CheckOutage(t testing.TB, connect func(address string) error) {
	t.Helper()
	dns := Install(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") }))
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	if err := connect("server.test:" + port); err != nil {
		t.Fatal(err)
	}
	dns.Fail()
	if err := connect("server.test:" + port); err != nil {
		t.Errorf("while DNS fails: %v", err)
	}
}
