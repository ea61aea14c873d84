package floatingip

import (
	"bytes"
	"net"
	"net/netip"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
)

// A packet is an ARP or NDP message about an address. Unless it is a probe, it shows that the sender
// has the address.
type packet struct {
	ip     netip.Addr
	sender net.HardwareAddr
	probe  bool   // the sender checks whether any host has the address
	claim  *Claim // set if the sender is an agent that holds the address
}

// A claim is sent in six bytes that other hosts ignore: the target hardware address of a gratuitous
// ARP request, or an experimental NDP option (RFC 4727).
const (
	claimMarker = 0xb6 // the first byte; its lowest bit is the quorum flag
	claimOption = 253
)

func encodeClaim(c *Claim) []byte {
	if c == nil {
		return make([]byte, 6)
	}
	b := []byte{claimMarker, byte(c.Epoch >> 8), byte(c.Epoch), byte(c.ID >> 16), byte(c.ID >> 8), byte(c.ID)}
	if c.Quorum {
		b[0] |= 1
	}
	return b
}

func decodeClaim(b []byte) *Claim {
	if len(b) != 6 || b[0]&^1 != claimMarker {
		return nil
	}
	return &Claim{Quorum: b[0]&1 != 0, Epoch: uint16(b[1])<<8 | uint16(b[2]), ID: uint32(b[3])<<16 | uint32(b[4])<<8 | uint32(b[5])}
}

// marshal encodes a probe or an announcement. An IPv4 probe follows RFC 5227. An IPv6 probe is an
// ordinary solicitation, because duplicate address detection could disable the holder's address.
func (p packet) marshal() ([]byte, error) {
	if p.ip.Is4() {
		source := p.ip
		if p.probe {
			source = netip.IPv4Unspecified()
		}
		request, err := arp.NewPacket(arp.OperationRequest, p.sender, source, encodeClaim(p.claim), p.ip)
		if err != nil {
			return nil, err
		}
		return request.MarshalBinary()
	}
	options := func(direction ndp.Direction) []ndp.Option {
		return []ndp.Option{
			&ndp.LinkLayerAddress{Direction: direction, Addr: p.sender},
			&ndp.RawOption{Type: claimOption, Length: 1, Value: encodeClaim(p.claim)},
		}
	}
	if p.probe {
		return ndp.MarshalMessage(&ndp.NeighborSolicitation{TargetAddress: p.ip, Options: options(ndp.Source)})
	}
	return ndp.MarshalMessage(&ndp.NeighborAdvertisement{Override: true, TargetAddress: p.ip, Options: options(ndp.Target)})
}

func parseARP(b []byte) (packet, bool) {
	var m arp.Packet
	if m.UnmarshalBinary(b) != nil || !m.SenderIP.Is4() {
		return packet{}, false
	}
	p := packet{ip: m.SenderIP, sender: m.SenderHardwareAddr}
	switch {
	case m.SenderIP.IsUnspecified():
		p.ip, p.probe = m.TargetIP, true
	case m.Operation == arp.OperationRequest && m.SenderIP == m.TargetIP && !bytes.Equal(m.TargetHardwareAddr, p.sender):
		p.claim = decodeClaim(m.TargetHardwareAddr)
	}
	return p, true
}

// parseNDP returns advertisements and the probes of agents. It ignores other solicitations.
func parseNDP(b []byte) (p packet, ok bool) {
	message, err := ndp.ParseMessage(b)
	if err != nil {
		return p, false
	}
	var options []ndp.Option
	switch m := message.(type) {
	case *ndp.NeighborSolicitation:
		p.ip = m.TargetAddress
		p.probe = true
		options = m.Options
	case *ndp.NeighborAdvertisement:
		p.ip = m.TargetAddress
		ok = true
		options = m.Options
	}
	for _, option := range options {
		switch o := option.(type) {
		case *ndp.LinkLayerAddress:
			p.sender = bytes.Clone(o.Addr)
		case *ndp.RawOption:
			if o.Type == claimOption {
				p.claim, ok = decodeClaim(o.Value), true
			}
		}
	}
	return p, ok
}
