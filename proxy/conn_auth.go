package proxy

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/route"
)

// NTLM and Negotiate authenticate the connection rather than the request (RFC 4559, section 6): the
// worker attributes every later request on it to the same user. A worker connection on which such a
// login has started is therefore marked pool.Conn.Private, pinned to the client connection, and
// closed with it.
//
// Pinning applies only to HTTP/1, to which browsers fall back for these schemes. An HTTP/2
// connection can carry requests from many users, so there the worker connection is closed after the
// response.

// A pinnedConn is a worker connection that is reserved for one client.
type pinnedConn struct {
	upstream   *upstream
	conn       *workerConn
	clientAddr string // the client's address, as reported by a trusted proxy if there is one
}

// pinnedConns holds the pinned connections of one client connection, oldest first.
type pinnedConns []pinnedConn

// maxPinnedConns is how many worker connections a client connection can pin.
const maxPinnedConns = 8

// take returns the pinned connection of the given client to u, or nil if there is no usable one.
func (l *pinnedConns) take(u *upstream, serverName, clientAddr string) *workerConn {
	if l == nil {
		return nil
	}
	for i, c := range *l {
		if c.upstream != u || c.conn.ServerName != serverName {
			continue
		}
		if u.pool.Resume(c.conn) {
			if c.clientAddr == clientAddr {
				return c.conn
			}
			u.pool.Drop(c.conn, false) // a front-end proxy has reused its connection for another client
		}
		*l = slices.Delete(*l, i, i+1)
		break
	}
	return nil
}

// pin keeps a private connection for the client's next request. For an HTTP/2 client, whose l is
// nil, it closes the connection.
func (l *pinnedConns) pin(c pinnedConn, keepAlive int) {
	if l == nil {
		c.upstream.pool.Drop(c.conn, false)
		return
	}
	c.upstream.pool.Put(c.conn, keepAlive)
	if slices.ContainsFunc(*l, func(other pinnedConn) bool { return other.conn == c.conn }) {
		return
	}
	if len(*l) == maxPinnedConns {
		(*l)[0].close()
		*l = slices.Delete(*l, 0, 1)
	}
	c.clientAddr = strings.Clone(c.clientAddr)
	*l = append(*l, c)
}

func (l *pinnedConn) close() {
	if l.upstream.pool.Resume(l.conn) {
		l.upstream.pool.Drop(l.conn, false)
	}
}

// closeAll closes the pinned connections. It is called when the client connection closes.
func (l *pinnedConns) closeAll() {
	for i := range *l {
		(*l)[i].close()
	}
	*l = nil
}

// lastWorker returns the worker of the most recently pinned connection, or nil. All steps of a
// login must reach the same worker, and no sticky session exists yet to ensure that.
func (l *pinnedConns) lastWorker() *route.Node {
	if l == nil || len(*l) == 0 {
		return nil
	}
	return (*l)[len(*l)-1].upstream.node
}
