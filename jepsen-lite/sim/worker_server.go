package sim

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// workerServer is a worker's simulated web server. A request is one line, and the response is one
// line with the session ID.
type workerServer struct {
	name     string // the worker's name
	process  *memnet.Process
	listener net.Listener
	record   *history.Writer
	group    sync.WaitGroup

	app atomic.Value // set only for a deployer: the path of one of its applications, for clients to request
}

// request is a request to a workerServer.
type request struct {
	id      string
	takes   time.Duration
	session string // empty if there is no session
}

func (q request) String() string { return fmt.Sprintf("%s %d %s", q.id, q.takes, q.session) }

// startServer starts the web server of a worker.
func (sr *simRunner) startServer(name, address string) (*workerServer, error) {
	host, _, _ := net.SplitHostPort(address)
	s := &workerServer{name: name, process: sr.net.Process(host), record: sr.record}
	var err error
	if s.listener, err = s.process.Listen(address); err != nil {
		return nil, err
	}
	s.group.Go(func() {
		for {
			conn, err := s.listener.Accept()
			if err != nil {
				return
			}
			s.group.Go(func() { s.handleConn(conn) })
		}
	})
	return s, nil
}

func (s *workerServer) address() *net.TCPAddr { return s.listener.Addr().(*net.TCPAddr) }

func (s *workerServer) handleConn(conn net.Conn) {
	defer conn.Close()
	text, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return // a health check, which only connects
	}
	var q request
	fmt.Sscanf(text, "%s %d %s", &q.id, &q.takes, &q.session) // ignore the error, because the session ID is optional
	o := history.Operation{Kind: history.Arrival, Who: s.name, ID: q.id, Began: time.Now()}
	time.Sleep(q.takes)
	// A session that fails over from another worker keeps its ID and gets this worker's name.
	id, _, _ := strings.Cut(q.session, ".")
	id = cmp.Or(id, q.id)
	fmt.Fprintf(conn, "%s.%s\n", id, s.name)
	o.Ended = time.Now()
	s.record.Add(o)
}

// kill terminates the server as SIGKILL does.
func (s *workerServer) kill() {
	s.process.Kill()
	s.group.Wait()
}
