package wire

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	proxyproto "github.com/pires/go-proxyproto"
)

// proxyBuffer is the read buffer size. It fits any version 1 header (107 bytes) and a typical
// version 2 header, yet limits how far reading can overshoot the header.
const proxyBuffer = 256

// A ProxyHeader holds the connection details from a PROXY protocol header.
type ProxyHeader struct {
	// Client is the client's address, and Server is the address that it connected to. Both are
	// invalid if the header describes no TCP client (LOCAL, UNKNOWN, UNSPEC or another family). The
	// socket's own addresses apply in that case.
	Client, Server netip.AddrPort
	TLS            bool // the sender terminated the client's TLS
	Local          bool // the sender has connected on its own behalf, with the LOCAL command of version 2
}

// ProxyHeader reads the PROXY protocol header, version 1 or 2, with which the stream must start. It
// also returns any bytes that were read past the header. The given deadline remains set as the read
// deadline of c. The caller must ensure that the peer is trusted.
func (c *Conn) ProxyHeader(deadline time.Time) (h ProxyHeader, rest []byte, err error) {
	if err = c.SetReadDeadline(deadline); err == nil {
		h, rest, err = readProxyHeader(c.NetConn())
	}
	if err != nil {
		err = fmt.Errorf("read the PROXY header of %s: %w", c.tcp.RemoteAddr(), err)
	}
	return h, rest, err
}

// FormatProxyHeader returns a PROXY protocol header of version 1 or 2 for a client's connection to a server.
func FormatProxyHeader(version int, client, server netip.AddrPort) []byte {
	header := proxyproto.HeaderProxyFromAddrs(byte(version), net.TCPAddrFromAddrPort(client), net.TCPAddrFromAddrPort(server))
	text, _ := header.Format() // fails only for addresses of another type
	return text
}

func readProxyHeader(r io.Reader) (h ProxyHeader, rest []byte, err error) {
	begin, err := readProxyPrefix(r)
	if err != nil {
		return h, nil, err
	}
	b := bufio.NewReaderSize(io.MultiReader(bytes.NewReader(begin), r), proxyBuffer)
	unknown := rewriteUnspecToLocal(b, begin)
	read, err := proxyproto.Read(b)
	if err != nil {
		return h, nil, err
	}
	rest, _ = b.Peek(b.Buffered()) // peeking at buffered data cannot fail
	if !unknown && !read.Command.IsProxy() {
		return ProxyHeader{Local: read.Version == 2}, rest, nil
	}
	if client, server, ok := read.TCPAddrs(); ok {
		h.Client, h.Server = unmappedAddrPort(client), unmappedAddrPort(server)
	}
	extensions, _ := read.TLVs() // malformed TLVs are ignored
	for _, x := range extensions {
		// The first byte of the SSL TLV holds flags. Bit 0 (PP2_CLIENT_SSL) means that the client
		// used TLS.
		if x.Type == proxyproto.PP2_TYPE_SSL && len(x.Value) > 0 && x.Value[0]&1 != 0 {
			h.TLS = true
		}
	}
	return h, rest, nil
}

// rewriteUnspecToLocal reports whether b starts with a version 2 header for a client of unknown
// address family (PROXY, UNSPEC). Package proxyproto rejects such a header but accepts the same one
// with the LOCAL command, so the command is rewritten in b's buffer. The begin argument holds the
// bytes received so far.
func rewriteUnspecToLocal(b *bufio.Reader, begin []byte) bool {
	const command, family = 12, 13
	if sign := min(len(begin), command); sign == 0 || !bytes.Equal(begin[:sign], proxyproto.SIGV2[:sign]) {
		return false
	}
	head, err := b.Peek(family + 1)
	if err != nil || !bytes.HasPrefix(head, proxyproto.SIGV2) {
		return false
	}
	if head[command] != byte(proxyproto.PROXY) || head[family] != byte(proxyproto.UNSPEC) {
		return false
	}
	head[command] = byte(proxyproto.LOCAL)
	return true
}

func unmappedAddrPort(a *net.TCPAddr) netip.AddrPort {
	at := a.AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

// readProxyPrefix reads until it has a complete version 1 header, or until the data cannot be one.
// The version 1 parser needs the whole header in a single read.
func readProxyPrefix(r io.Reader) ([]byte, error) {
	b := make([]byte, 0, proxyBuffer)
	for {
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if n == 0 {
			return b, err
		}
		sign := min(len(b), len(proxyproto.SIGV1))
		if !bytes.Equal(b[:sign], proxyproto.SIGV1[:sign]) || bytes.IndexByte(b, '\n') >= 0 || len(b) >= 107 {
			return b, nil
		}
	}
}
