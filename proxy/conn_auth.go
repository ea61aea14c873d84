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

// takePinnedConn returns the client's pinned connection to u, or nil if there is no usable one.
func (x *exchange) takePinnedConn(u *upstream, serverName string) *workerConn {
	if x.pinned == nil {
		return nil
	}
	for i, l := range *x.pinned {
		if l.upstream != u || l.conn.ServerName != serverName {
			continue
		}
		if u.pool.Resume(l.conn) {
			if l.clientAddr == x.origin.Address {
				return l.conn
			}
			u.pool.Drop(l.conn, false) // a front-end proxy has reused its connection for another client
		}
		*x.pinned = slices.Delete(*x.pinned, i, i+1)
		break
	}
	return nil
}

// pinConn keeps the private connection c for the client's next request to u. For an HTTP/2 client
// it closes c.
func (x *exchange) pinConn(u *upstream, c *workerConn, keepAlive int) {
	if x.pinned == nil {
		u.pool.Drop(c, false)
		return
	}
	u.pool.Put(c, keepAlive)
	list := *x.pinned
	if slices.ContainsFunc(list, func(l pinnedConn) bool { return l.conn == c }) {
		return
	}
	if len(list) == maxPinnedConns {
		list[0].close()
		list = slices.Delete(list, 0, 1)
	}
	*x.pinned = append(list, pinnedConn{u, c, strings.Clone(x.origin.Address)})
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
