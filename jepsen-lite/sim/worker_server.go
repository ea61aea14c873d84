package sim

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// site is the web server of a worker. A request is one line, and so is the answer: the session.
type site struct {
	name     string // of the worker
	process  *memnet.Process
	listener net.Listener
	record   *history.Writer
	group    sync.WaitGroup

	app atomic.Value // of a deployer: path of one of its applications, for users
}

// request is what a worker is asked.
type request struct {
	id      string
	takes   time.Duration
	session string // "" without one
}

func (q request) String() string { return fmt.Sprintf("%s %d %s", q.id, q.takes, q.session) }

// serve starts a web server for a worker.
func (l *lab) serve(name, address string) (*site, error) {
	host, _, _ := net.SplitHostPort(address)
	s := &site{name: name, process: l.net.Process(host), record: l.record}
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
			s.group.Go(func() { s.answer(conn) })
		}
	})
	return s, nil
}

func (s *site) answer(conn net.Conn) {
	defer conn.Close()
	text, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return // a replica looks whether the worker is there
	}
	var q request
	fmt.Sscanf(text, "%s %d %s", &q.id, &q.takes, &q.session) // there may be no session
	o := history.Operation{Kind: history.Arrival, Who: s.name, ID: q.id, Began: time.Now()}
	time.Sleep(q.takes)
	// A session that comes from another worker keeps its id, and gets the name of this one.
	id, _, _ := strings.Cut(q.session, ".")
	if id == "" {
		id = q.id
	}
	fmt.Fprintf(conn, "%s.%s\n", id, s.name)
	o.Ended = time.Now()
	s.record.Add(o)
}

// kill ends the server as SIGKILL does.
func (s *site) kill() {
	s.process.Kill()
	s.group.Wait()
}
