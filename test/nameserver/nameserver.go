// Package nameserver provides a name server that can fail, for tests of real processes.
package nameserver

import (
	"net"
	"net/netip"
	"strings"
	"sync"

	"golang.org/x/net/dns/dnsmessage"
)

// A Server responds to queries over UDP for the names that Set has added. It forwards none.
type Server struct {
	conn    net.PacketConn
	serving sync.WaitGroup

	mu        sync.Mutex
	addresses map[string]netip.Addr // by name, with the final dot
	failing   string                // a suffix of the names whose queries fail; empty if none does
	failures  int
}

// Start starts a server at an IP address. It needs the privilege to use port 53, because resolv.conf
// cannot specify another.
func Start(ip string) (*Server, error) {
	conn, err := net.ListenPacket("udp", net.JoinHostPort(ip, "53"))
	if err != nil {
		return nil, err
	}
	s := &Server{conn: conn, addresses: map[string]netip.Addr{}}
	s.serving.Go(s.serve)
	return s, nil
}

// Close stops the server.
func (s *Server) Close() {
	s.conn.Close()
	s.serving.Wait()
}

// ResolvConf returns the content of a resolv.conf that names only this server.
func (s *Server) ResolvConf() []byte {
	return []byte("nameserver " + s.conn.LocalAddr().(*net.UDPAddr).IP.String() + "\n")
}

// Set replaces the IPv4 address of a name.
func (s *Server) Set(name, ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addresses[name+"."] = netip.MustParseAddr(ip)
}

// Fail makes the server respond to all queries with SERVFAIL, until Recover is called.
func (s *Server) Fail() { s.failSuffix(".") }

// FailDomain is like Fail, but affects only the names below a domain.
func (s *Server) FailDomain(domain string) { s.failSuffix("." + domain + ".") }

func (s *Server) failSuffix(suffix string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = suffix
	s.failures = 0
}

// Recover ends a failure.
func (s *Server) Recover() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = ""
}

// Failures returns how many queries for known names have failed since the last call of Fail.
func (s *Server) Failures() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failures
}

func (s *Server) serve() {
	buffer := make([]byte, 1500)
	for {
		n, client, err := s.conn.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:n]) != nil || len(query.Questions) != 1 {
			continue
		}
		if packet, err := s.respond(query).Pack(); err == nil {
			s.conn.WriteTo(packet, client)
		}
	}
}

func (s *Server) respond(query dnsmessage.Message) *dnsmessage.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	response := &dnsmessage.Message{
		ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true,
		Questions: query.Questions,
	}
	question := query.Questions[0]
	name := strings.ToLower(question.Name.String())
	address, isKnown := s.addresses[name]
	switch {
	case s.failing != "" && strings.HasSuffix(name, s.failing):
		response.RCode = dnsmessage.RCodeServerFailure
		if isKnown {
			s.failures++
		}
	case !isKnown:
		response.RCode = dnsmessage.RCodeNameError
	case question.Type == dnsmessage.TypeA:
		response.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET, TTL: 1},
			Body:   &dnsmessage.AResource{A: address.As4()},
		}}
	}
	return response
}
