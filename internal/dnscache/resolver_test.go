package dnscache

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// records holds the address for each type of query. A query of another type gets SERVFAIL.
// If it is nil, the name does not exist.
type records map[dnsmessage.Type]string

// serve responds to one query on a stream connection (RFC 1035, section 4.2.2).
func (r records) serve(conn net.Conn) {
	defer conn.Close()
	var size uint16
	binary.Read(conn, binary.BigEndian, &size)
	packet := make([]byte, size)
	io.ReadFull(conn, packet)
	var m dnsmessage.Message
	if m.Unpack(packet) != nil {
		return
	}
	m.Response, m.RecursionAvailable = true, true
	header := dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET}
	switch address, err := netip.ParseAddr(r[m.Questions[0].Type]); {
	case r == nil:
		m.RCode = dnsmessage.RCodeNameError
	case err != nil:
		m.RCode = dnsmessage.RCodeServerFailure
	case address.Is4():
		m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: address.As4()}}}
	default:
		m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AAAAResource{AAAA: address.As16()}}}
	}
	packet, _ = m.Pack()
	conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...))
}

func TestPartialFailureCountsOnceANameHasResolvedCompletely(t *testing.T) {
	const a, aaaa = dnsmessage.TypeA, dnsmessage.TypeAAAA
	var current records
	dial := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go current.serve(server)
		return client, nil
	}
	c := newWithResolvers(&net.Resolver{PreferGo: true, Dial: dial}, &net.Resolver{PreferGo: true, Dial: dial, StrictErrors: true})
	e := c.entryFor("worker.test.")
	for _, step := range []struct {
		name     string
		records  records
		want     string
		failures int
	}{
		{"a network that fails AAAA queries", records{a: "127.0.0.1"}, "[127.0.0.1]", 0},
		{"a move on that network", records{a: "127.0.0.2"}, "[127.0.0.2]", 0},
		{"a complete result", records{a: "127.0.0.2", aaaa: "::1"}, "[127.0.0.2 ::1]", 0},
		{"a failed A query", records{aaaa: "::1"}, "[127.0.0.2 ::1]", 1},
		{"another failed A query", records{aaaa: "::1"}, "[127.0.0.2 ::1]", 1},
		{"the recovery", records{a: "127.0.0.3", aaaa: "::1"}, "[127.0.0.3 ::1]", 0},
		{"the deletion of the name and its server", nil, "[]", 0},
		{"a partial result, with no address to keep", records{a: "127.0.0.4"}, "[127.0.0.4]", 0},
	} {
		current = step.records
		e.resolve(t.Context())
		e.mu.Lock()
		running := e.done
		e.mu.Unlock()
		if running != nil { // the query is late
			<-running
		}
		if current == nil {
			e.recordDial("8080", syscall.ECONNREFUSED)
		}
		got := fmt.Sprint(slices.SortedFunc(slices.Values(e.addresses), netip.Addr.Compare))
		if got != step.want || len(c.Failures()) != step.failures {
			t.Errorf("after %s: got %s with the failures %v, want %s", step.name, got, c.Failures(), step.want)
		}
	}
}

func TestFailingQueryIsIgnoredOnceItHasProvedUnrelated(t *testing.T) {
	failing := failWith(&net.DNSError{Err: "server misbehaving"})
	missing := failWith(nil)
	old := answer("127.0.0.1", 0)
	other := answer("127.0.0.2", 0)
	for name, c := range map[string]struct {
		lenient  []LookupFunc // the results, in order, while strict lookups fail
		want     string
		failures int
	}{
		"an unrelated search domain":       {[]LookupFunc{old, old, other}, "[127.0.0.2]", 0},
		"a wildcard in the next domain":    {[]LookupFunc{other, other, other}, "[127.0.0.1]", 1},
		"no such name in the other domain": {[]LookupFunc{missing, missing, missing}, "[127.0.0.1]", 1},
		"a total outage":                   {[]LookupFunc{failing, failing, failing}, "[127.0.0.1]", 1},
		"intermittent failures":            {[]LookupFunc{old, old, missing}, "[127.0.0.1]", 1},
		"a total outage later":             {[]LookupFunc{old, old, failing}, "[127.0.0.1]", 1},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(f *fixture) {
				f.server = failing
				for _, lookup := range c.lenient {
					f.lenientLookup = lookup
					f.Resolve(f.t.Context(), "worker")
					f.RecordDial("worker", "8080", syscall.ECONNREFUSED) // forgets a deleted name
				}
				f.want(c.want, 0)
				if got := f.Failures(); len(got) != c.failures {
					f.t.Errorf("the failures are %v", got)
				}
			})
		})
	}
}
