package loadgen

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
)

// dropVariable names the switch that the package comment describes.
const dropVariable = "QUORATE_DROP_CONNECTION"

// testsWithDrop has a key for each test that has lost its connection.
var testsWithDrop sync.Map

// A droppableConn can close itself instead of delivering a response.
type droppableConn struct {
	net.Conn
	dropping atomic.Bool
}

func (c *droppableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.dropping.Load() {
		c.Close()
		return 0, io.EOF
	}
	return n, err
}

// dropIfRequested makes the next request on c lose its connection, if the switch selects it.
func (l *Load) dropIfRequested(c *conn) {
	if os.Getenv(dropVariable) != "1" || l.mayFail.Load() {
		return
	}
	if !l.cfg.Fresh && c.idleSince.IsZero() {
		return // a retry is most likely to hide the failure of a reused connection
	}
	_, hasDropped := testsWithDrop.LoadOrStore(l.t, true)
	if !hasDropped {
		l.t.Logf("%s: dropping a connection to %s", dropVariable, c.target)
		c.socket.dropping.Store(true)
	}
}
