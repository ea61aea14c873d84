// Package advertise implements mod_cluster's UDP multicast advertisements, through which workers
// discover where to register. The protocol is one-way: when a worker first receives a replica's
// advertisement, it adds that address to its list of proxies.
//
//	Sender    sends to group:port on each interface, immediately and then periodically
//	Finder    extracts addresses from datagrams by the rules of the Java client
package advertise

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// MaxPacket is the number of bytes of a datagram that the Java client reads.
const MaxPacket = 512

// Packet is one advertisement. A packet without an Address only reports a status.
type Packet struct {
	Status   int    // 200 normally, 403 during shutdown, 410 in the final packet
	Date     string // kept verbatim, because the digest covers it
	Sequence uint64
	Server   string // sender UUID, different for each process start and each address
	Address  string // host:port of the MCMP listener
	URL      string
	Protocol string // http or https
	Host     string
}

// Salt returns the MD5 hash of the key. If the given argument is false, there is no key and the
// salt is 16 zero bytes. An empty key therefore differs from no key.
func Salt(key []byte, given bool) (salt [16]byte) {
	if given {
		salt = md5.Sum(key)
	}
	return salt
}

// CheckKey returns an error unless key is printable ASCII, because the Java client replaces other
// bytes.
func CheckKey(key []byte) error {
	for _, c := range key {
		if c < 0x20 || c > 0x7e {
			return errors.New("the key must be ASCII: workers replace non-ASCII characters")
		}
	}
	return nil
}

// Digest returns the hex MD5 hash of the salt, date, sequence number and server ID.
func (p Packet) Digest(salt [16]byte) string {
	sum := md5.Sum(fmt.Appendf(nil, "%s%s%d%s", salt[:], p.Date, p.Sequence, p.Server))
	return hex.EncodeToString(sum[:])
}

var reasons = map[int]string{200: "OK", 403: "Forbidden", 410: "Gone"}

// Append encodes the packet. The field order matters, because the Java client reads only the
// X-Manager fields that follow Server. A packet with Server but without Date, Sequence or Digest
// would crash its listener.
func (p Packet) Append(b []byte, salt [16]byte) []byte {
	b = fmt.Appendf(b, "HTTP/1.0 %d %s\r\nDate: %s\r\nSequence: %d\r\nDigest: %s\r\nServer: %s\r\n",
		p.Status, reasons[p.Status], p.Date, p.Sequence, p.Digest(salt), p.Server)
	if p.Address != "" {
		b = fmt.Appendf(b, "X-Manager-Address: %s\r\nX-Manager-Url: %s\r\nX-Manager-Protocol: %s\r\nX-Manager-Host: %s\r\n",
			p.Address, p.URL, p.Protocol, p.Host)
	}
	return append(b, "\r\n"...)
}

var (
	errNotOurs  = errors.New("not an advertisement: it does not start with HTTP/1")
	errLine     = errors.New("malformed status line")
	errUnsigned = errors.New("a Server header without Date, Sequence or Digest, which would crash the Java client's listener")
)

// Parse parses a datagram as the Java client does, and returns the packet and the digest that it
// carries. It returns an error for a datagram that no load balancer would send.
func Parse(b []byte) (p Packet, digest string, err error) {
	text := string(b[:min(len(b), MaxPacket)])
	if !strings.HasPrefix(text, "HTTP/1.") {
		return p, "", errNotOurs
	}
	line, rest, _ := strings.Cut(text, "\r\n")
	words := strings.SplitN(line, " ", 3)
	if len(words) < 3 {
		return p, "", errLine
	}
	p.Status, err = strconv.Atoi(words[1])
	if err != nil || p.Status < 100 || p.Status > 999 {
		return p, "", errLine
	}
	sequence := ""
	for rest != "" {
		line, rest, _ = strings.Cut(rest, "\r\n")
		name, value, ok := strings.Cut(line, ": ")
		if !ok {
			break
		}
		switch name {
		case "Date":
			p.Date = value
		case "Sequence":
			sequence = value
		case "Digest":
			digest = value
		case "Server":
			p.Server = value
		}
		if p.Server == "" {
			continue // the Java client ignores fields before Server
		}
		switch name {
		case "X-Manager-Address":
			p.Address = value
		case "X-Manager-Url":
			p.URL = value
		case "X-Manager-Protocol":
			p.Protocol = value
		case "X-Manager-Host":
			p.Host = value
		}
	}
	if p.Server == "" {
		return p, digest, nil
	}
	if p.Date == "" || sequence == "" || digest == "" {
		return p, "", errUnsigned
	}
	p.Sequence, err = strconv.ParseUint(sequence, 10, 64)
	if err != nil {
		return p, "", fmt.Errorf("sequence %q: not a number", sequence)
	}
	return p, digest, nil
}

// Finder extracts addresses from datagrams by the rules of the Java client: the digest must match,
// and only the first packet of each server yields an address. A Finder is not safe for concurrent
// use.
type Finder struct {
	salt [16]byte
	seen map[string]bool
}

// NewFinder returns a Finder for the load balancers' security key. Pass false as the second
// argument if there is no key.
func NewFinder(key []byte, given bool) *Finder {
	return &Finder{salt: Salt(key, given), seen: map[string]bool{}}
}

var (
	errNoServer = errors.New("missing Server header")
	errDigest   = errors.New("digest mismatch: the security keys may differ")
)

// Hear returns the address that a datagram adds to a worker's proxy list, or "" if the server is
// already known or the packet has no address. It returns an error if the datagram is invalid.
func (f *Finder) Hear(b []byte) (address string, err error) {
	p, digest, err := Parse(b)
	if err != nil {
		return "", err
	}
	if p.Server == "" {
		return "", errNoServer
	}
	if !strings.EqualFold(digest, p.Digest(f.salt)) {
		return "", errDigest
	}
	if f.seen[p.Server] {
		return "", nil
	}
	f.seen[p.Server] = true
	return p.Address, nil
}
