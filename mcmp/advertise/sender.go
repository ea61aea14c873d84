package advertise

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/syncutil"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Config holds the settings of a Sender.
type Config struct {
	Group      netip.AddrPort // multicast address
	TTL        int            // maximum number of hops
	Interval   time.Duration
	Interfaces []string // interfaces to send on; default: the one with Address's IP, or else the system's choice
	Address    string   // host:port of the MCMP listener, as workers reach it; a wildcard host stands for the sending interface's address
	Protocol   string   // http or https
	Host       string   // name of this host
	Key        []byte
	Keyed      bool // whether Key is set; distinguishes an empty key from no key
	Log        *slog.Logger

	// Floating, if set, reports whether an address can move to another host. Such an address is not
	// advertised for a wildcard listener.
	Floating func(netip.Addr) bool
}

// Sender advertises one MCMP listener.
type Sender struct {
	cfg          Config
	salt         atomic.Pointer[[16]byte]
	wildcardPort uint16 // the listener's port if it has a wildcard address, or else 0
	packet       Packet // this field and the next are used only by Run
	interfaces   []*outInterface
	sent         atomic.Uint64
	failed       atomic.Uint64
}

// outInterface is a network interface on which advertisements are sent.
type outInterface struct {
	name      string // "" lets the system choose
	conn      net.PacketConn
	address   string // the address last advertised for a wildcard listener
	lastError string // the last error logged; "" while sending succeeds
	backoff   int    // advertisements to skip after the next failure
	skip      int    // advertisements still to be skipped
}

// New validates c and returns a Sender. The sockets are opened by Run.
func New(c Config) (*Sender, error) {
	host, port, err := net.SplitHostPort(c.Address)
	portNumber, _ := strconv.ParseUint(port, 10, 16)
	if err != nil || portNumber == 0 {
		return nil, fmt.Errorf("advertise %q: must be HOST:PORT", c.Address)
	}
	ip, err := netip.ParseAddr(host)
	ip = ip.Unmap()
	if err == nil {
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
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	s := &Sender{cfg: c}
	if hostport.IsWildcard(host) {
		s.wildcardPort = uint16(portNumber)
	}
	s.SetKey(c.Key, c.Keyed)
	id := uuid.New().String()
	s.packet = Packet{Server: id, Address: net.JoinHostPort(host, port), URL: "/" + id, Protocol: c.Protocol, Host: c.Host}
	names := c.Interfaces
	if len(names) == 0 {
		names = []string{interfaceWithAddress(ip)}
	}
	for _, n := range names {
		s.interfaces = append(s.interfaces, &outInterface{name: n})
	}
	return s, nil
}

// SetKey replaces the key for subsequent advertisements. The key must have passed CheckKey.
func (s *Sender) SetKey(key []byte, given bool) {
	salt := Salt(key, given)
	s.salt.Store(&salt)
}

// Sent and Failed return the numbers of datagrams that were sent and that could not be sent.
func (s *Sender) Sent() uint64   { return s.sent.Load() }
func (s *Sender) Failed() uint64 { return s.failed.Load() }

// Run sends an advertisement immediately and then at every interval, until ctx is done. It then
// advertises that the listener is stopping (403) and gone (410). A network error does not end Run:
// it is logged whenever it changes, and sending is retried with exponential backoff.
func (s *Sender) Run(ctx context.Context) error {
	defer s.closeSockets()
	s.cfg.Log.Info("advertising", "address", s.packet.Address, "group", s.cfg.Group, "interval", s.cfg.Interval, "server", s.packet.Server)
	for range syncutil.Every(ctx, s.cfg.Interval) {
		s.announce(http.StatusOK)
	}
	s.announce(http.StatusForbidden)
	s.announce(http.StatusGone)
	return nil
}

// maxRetryInterval caps the backoff on a failing interface, unless Config.Interval is longer.
const maxRetryInterval = time.Minute

// announce sends one packet through every interface.
func (s *Sender) announce(status int) {
	p := s.packet
	s.packet.Sequence++
	p.Sequence = s.packet.Sequence
	p.Status, p.Date = status, time.Now().UTC().Format(http.TimeFormat)
	if status != http.StatusOK {
		p.Address = "" // keeps new workers from registering with a replica that is stopping
	}
	for _, way := range s.interfaces {
		if status != http.StatusOK && way.lastError != "" {
			continue // skip a failing interface: its workers may never have learned the address
		}
		if way.skip > 0 {
			way.skip--
			continue
		}
		err := s.send(way, p)
		text := ""
		if err != nil {
			s.failed.Add(1)
			text = err.Error()
			way.close()
			way.skip = way.backoff
			way.backoff = min(2*way.backoff+1, max(0, int(maxRetryInterval/s.cfg.Interval)-1))
		} else {
			s.sent.Add(1)
			way.backoff = 0
		}
		switch {
		case text == way.lastError:
		case text != "":
			s.cfg.Log.Warn("advertising failed", "interface", way.name, "group", s.cfg.Group, "error", err)
		default:
			s.cfg.Log.Info("advertising resumed", "interface", way.name, "group", s.cfg.Group)
		}
		way.lastError = text
	}
}

func (s *Sender) send(way *outInterface, p Packet) error {
	if s.wildcardPort != 0 && p.Address != "" {
		// Choose the address every time, because the network may be configured after startup.
		ip, err := s.chooseAddress(way.name)
		if err != nil {
			return err
		}
		if p.Address = netip.AddrPortFrom(ip, s.wildcardPort).String(); p.Address != way.address {
			if way.address != "" { // workers ignore the address of a server that they already know
				s.packet.Server = uuid.New().String()
				p.Server = s.packet.Server
			}
			way.address = p.Address
			s.cfg.Log.Info("advertised address chosen", "interface", interfaceWithAddress(ip), "address", p.Address)
		}
	}
	if way.conn == nil {
		if err := s.openSocket(way); err != nil {
			return err
		}
	}
	_, err := way.conn.WriteTo(p.Append(nil, *s.salt.Load()), net.UDPAddrFromAddrPort(s.cfg.Group))
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err // unwrap to drop the local port, so that a repeated error is logged only once
	}
	return err
}

// openSocket opens the socket for an interface. The interface is looked up each time, because it
// may have appeared only recently.
func (s *Sender) openSocket(way *outInterface) error {
	var in *net.Interface
	if way.name != "" {
		var err error
		if in, err = net.InterfaceByName(way.name); err != nil {
			return fmt.Errorf("interface %s: %w", way.name, err)
		}
	}
	network := "udp4"
	if s.cfg.Group.Addr().Is6() {
		network = "udp6"
	}
	c, err := net.ListenPacket(network, ":0")
	if err != nil {
		return err
	}
	if network == "udp4" {
		p := ipv4.NewPacketConn(c)
		err = errors.Join(p.SetMulticastTTL(s.cfg.TTL), p.SetMulticastLoopback(true))
		if in != nil {
			err = errors.Join(err, p.SetMulticastInterface(in))
		}
	} else {
		p := ipv6.NewPacketConn(c)
		err = errors.Join(p.SetMulticastHopLimit(s.cfg.TTL), p.SetMulticastLoopback(true))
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

func (p *outInterface) close() {
	if p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}

func (s *Sender) closeSockets() {
	for _, p := range s.interfaces {
		p.close()
	}
}
