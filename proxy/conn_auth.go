package proxy

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/route"
)

// A user who logs in by NTLM or Negotiate logs in the connection (RFC 4559, section 6): the worker takes
// him for the sender of all that comes on it afterwards. So a connection on which a login has begun
// belongs to the client's connection alone, and is closed with it. It is marked as pool.Conn.Private.
//
// This is for HTTP/1. Browsers go back to it for such a login, and a connection of HTTP/2 may carry the
// requests of many users: there the worker's connection is closed after the answer.

// login is a worker's connection that belongs to the client.
type login struct {
	at   *upstream
	c    *upConn
	user string // the client's address, as a proxy in front tells it
}

// logins are those of one client connection, the latest last.
type logins []login

// maxLogins is how many connections to workers a client can keep.
const maxLogins = 8

// loggedIn returns the client's own connection to u, nil if there is none.
func (x *exchange) loggedIn(u *upstream, serverName string) *upConn {
	if x.logins == nil {
		return nil
	}
	for i, l := range *x.logins {
		if l.at != u || l.c.ServerName != serverName {
			continue
		}
		if u.pool.Resume(l.c) {
			if l.user == x.origin.Address {
				return l.c
			}
			u.pool.Drop(l.c, false) // the proxy in front sends requests of many clients on one connection
		}
		*x.logins = slices.Delete(*x.logins, i, i+1)
		break
	}
	return nil
}

// keepLogin puts a private connection at rest, until the client's next request to u.
func (x *exchange) keepLogin(u *upstream, c *upConn, keepAlive int) {
	if x.logins == nil {
		u.pool.Drop(c, false)
		return
	}
	u.pool.Put(c, keepAlive)
	list := *x.logins
	if slices.ContainsFunc(list, func(l login) bool { return l.c == c }) {
		return
	}
	if len(list) == maxLogins {
		list[0].end()
		list = slices.Delete(list, 0, 1)
	}
	*x.logins = append(list, login{u, c, strings.Clone(x.origin.Address)})
}

func (l *login) end() {
	if l.at.pool.Resume(l.c) {
		l.at.pool.Drop(l.c, false)
	}
}

// end closes all of them, when the client's connection has ended.
func (l *logins) end() {
	for i := range *l {
		(*l)[i].end()
	}
	*l = nil
}

// worker is where the client has logged in last. All steps of a login have to reach the same worker,
// and there is no session yet that would say so.
func (l *logins) worker() *route.Node {
	if l == nil || len(*l) == 0 {
		return nil
	}
	return (*l)[len(*l)-1].at.node
}
