package wire

import "net"

// NetConnBehind is like NetConn, but reads from the returned connection start with the given bytes,
// which the caller has already read from c.
func (c *Conn) NetConnBehind(first []byte) net.Conn {
	if len(first) == 0 {
		return c.NetConn()
	}
	return &prefixConn{Conn: c.NetConn(), first: first}
}

type prefixConn struct {
	net.Conn
	first []byte
}

func (r *prefixConn) Read(b []byte) (int, error) {
	if len(r.first) > 0 {
		n := copy(b, r.first)
		r.first = r.first[n:]
		return n, nil
	}
	return r.Conn.Read(b)
}
