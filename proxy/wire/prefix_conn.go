package wire

import "net"

// NetConnBehind is NetConn for a reader that first gets the bytes of first, which were read already.
func (c *Conn) NetConnBehind(first []byte) net.Conn {
	if len(first) == 0 {
		return c.NetConn()
	}
	return &replayed{Conn: c.NetConn(), first: first}
}

type replayed struct {
	net.Conn
	first []byte
}

func (r *replayed) Read(b []byte) (int, error) {
	if len(r.first) > 0 {
		n := copy(b, r.first)
		r.first = r.first[n:]
		return n, nil
	}
	return r.Conn.Read(b)
}
