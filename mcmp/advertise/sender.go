package advertise

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Config holds the settings of a Sender.
type Config struct {
	Group      netip.AddrPort // multicast address
	TTL        int            // hops
	Interval   time.Duration
	Interfaces []string // names; none: the interface with Address, else the system decides
	Address    string   // host:port of the MCMP listener, as workers reach it
	Protocol   string   // http, https
	Host       string   // name of this host
	Key        []byte
	Keyed      bool // there is a Key
	Log        *slog.Logger
}

// Sender announces one MCMP listener.
type Sender struct {
	c      Config
	salt   atomic.Pointer[[16]byte]
	packet Packet // only Run uses it, and paths
	paths  []*path
	sent   atomic.Uint64
	failed atomic.Uint64
}

// path is a network interface to send through.
type path struct {
	name    string // "": the system decides
	conn    net.PacketConn
	trouble string // the last error that was logged; "" while it works
	pause   int    // how many announcements to skip after the next failure
	skip    int    // how many announcements are still skipped
}

// New makes a Sender. Run opens the sockets. An error says what cannot be announced.
func New(c Config) (*Sender, error) {
	host, port, err := net.SplitHostPort(c.Address)
	if err != nil || port == "" || port == "0" {
		return nil, fmt.Errorf("advertise %q: must be HOST:PORT", c.Address)
	}
	ip, err := netip.ParseAddr(host)
	ip = ip.Unmap()
	switch {
	case host == "" || err == nil && ip.IsUnspecified():
		return nil, fmt.Errorf("advertise %s: workers cannot connect to a wildcard address", c.Address)
	case err == nil:
		host = ip.WithZone("").String()
	}
	if !c.Group.Addr().IsMulticast() || c.Group.Addr().Is4In6() {
		return nil, fmt.Errorf("advertise to %s: not a multicast group", c.Group)
	}
	if c.Interval <= 0 {
		return nil, fmt.Errorf("advertise every %s: the interval must be positive", c.Interval)
	}
	if err := CheckKey(c.Key); err != nil {
		return nil, err
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	s := &Sender{c: c}
	s.SetKey(c.Key, c.Keyed)
	id := uuid.NewString()
	s.packet = Packet{Server: id, Address: net.JoinHostPort(host, port), URL: "/" + id, Protocol: c.Protocol, Host: c.Host}
	names := c.Interfaces
	if len(names) == 0 {
		names = []string{holder(ip)}
	}
	for _, n := range names {
		s.paths = append(s.paths, &path{name: n})
	}
	return s, nil
}

// SetKey replaces the key from the next announcement on. The key must have passed CheckKey.
func (s *Sender) SetKey(key []byte, given bool) {
	salt := Salt(key, given)
	s.salt.Store(&salt)
}

// holder is the interface with this address, "" if there is none.
func holder(ip netip.Addr) string {
	all, err := net.Interfaces()
	if err != nil {
		return ""
	}
	for _, i := range all {
		addrs, err := i.Addrs()
		if err != nil {
			continue
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().WithZone("") == ip.WithZone("") {
				return i.Name
			}
		}
	}
	return ""
}

// Sent and Failed count datagrams.
func (s *Sender) Sent() uint64   { return s.sent.Load() }
func (s *Sender) Failed() uint64 { return s.failed.Load() }

// Run sends an announcement at once and then at each interval, until ctx ends. Then it announces
// that the listener stops, and that it is gone. A network error does not end Run: it is logged when
// it changes, and the next announcement is the next try. After many failures it tries less often.
func (s *Sender) Run(ctx context.Context) error {
	defer s.close()
	s.c.Log.Info("advertising", "address", s.packet.Address, "group", s.c.Group, "interval", s.c.Interval, "server", s.packet.Server)
	tick := time.NewTicker(s.c.Interval)
	defer tick.Stop()
	for {
		s.announce(http.StatusOK)
		select {
		case <-tick.C:
		case <-ctx.Done():
			s.announce(http.StatusForbidden)
			s.announce(http.StatusGone)
			return nil
		}
	}
}

// rarest is the longest time between two tries on an interface that fails, unless the interval is
// longer.
const rarest = time.Minute

// announce sends one packet through every interface.
func (s *Sender) announce(status int) {
	p := s.packet
	s.packet.Sequence++
	p.Sequence = s.packet.Sequence
	p.Status, p.Date = status, time.Now().UTC().Format(http.TimeFormat)
	if status != http.StatusOK {
		p.Address = "" // a worker that does not know this replica must not register with it now
	}
	b := p.Append(nil, *s.salt.Load())
	for _, way := range s.paths {
		if status != http.StatusOK && way.trouble != "" {
			continue // workers there may not know the address
		}
		if way.skip > 0 {
			way.skip--
			continue
		}
		err := s.send(way, b)
		text := ""
		if err != nil {
			s.failed.Add(1)
			text = err.Error()
			way.close()
			way.skip = way.pause
			way.pause = min(2*way.pause+1, max(0, int(rarest/s.c.Interval)-1))
		} else {
			s.sent.Add(1)
			way.pause = 0
		}
		switch {
		case text == way.trouble:
		case text != "":
			s.c.Log.Warn("advertising failed", "interface", way.name, "group", s.c.Group, "error", err)
		default:
			s.c.Log.Info("advertising resumed", "interface", way.name, "group", s.c.Group)
		}
		way.trouble = text
	}
}

func (s *Sender) send(way *path, b []byte) error {
	if way.conn == nil {
		if err := s.open(way); err != nil {
			return err
		}
	}
	_, err := way.conn.WriteTo(b, net.UDPAddrFromAddrPort(s.c.Group))
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err // without the local port, which is a new one each time
	}
	return err
}

// open makes the socket of an interface, which may be new.
func (s *Sender) open(way *path) error {
	var in *net.Interface
	if way.name != "" {
		var err error
		if in, err = net.InterfaceByName(way.name); err != nil {
			return fmt.Errorf("interface %s: %w", way.name, err)
		}
	}
	network := "udp4"
	if s.c.Group.Addr().Is6() {
		network = "udp6"
	}
	c, err := net.ListenPacket(network, ":0")
	if err != nil {
		return err
	}
	if network == "udp4" {
		p := ipv4.NewPacketConn(c)
		err = errors.Join(p.SetMulticastTTL(s.c.TTL), p.SetMulticastLoopback(true))
		if in != nil {
			err = errors.Join(err, p.SetMulticastInterface(in))
		}
	} else {
		p := ipv6.NewPacketConn(c)
		err = errors.Join(p.SetMulticastHopLimit(s.c.TTL), p.SetMulticastLoopback(true))
		if in != nil {
			err = errors.Join(err, p.SetMulticastInterface(in))
		}
	}
	if err != nil {
		c.Close()
		return err
	}
	way.conn = c
	return nil
}

func (p *path) close() {
	if p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}

func (s *Sender) close() {
	for _, p := range s.paths {
		p.close()
	}
}
