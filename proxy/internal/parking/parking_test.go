package parking

import (
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/wire"
	"github.com/quorate/quorate/test/testenv"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type jobFunc func()

func (f jobFunc) Run() { f() }

// newLot returns a Lot. Without a poller, it works as it does on platforms other than Linux.
func newLot(t *testing.T, poller bool) *Lot {
	pool := goroutines.New()
	t.Cleanup(pool.End)
	l := New(pool)
	if poller {
		if err := l.Start(); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(l.Stop)
	return l
}

func connect(t *testing.T) (*wire.Conn, net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	peer, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c, err := wire.Over(accepted.(*net.TCPConn))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, peer
}

// Each event resumes the job, whether it occurs before or after Park.
func TestEventsResumeJob(t *testing.T) {
	type ends struct {
		input, client         *wire.Conn
		inputPeer, clientPeer net.Conn
		spot                  *Spot
	}
	events := map[string]func(ends){
		"data":         func(e ends) { e.inputPeer.Write([]byte("x")) },
		"EOF":          func(e ends) { e.inputPeer.Close() },
		"interrupt":    func(e ends) { e.input.Interrupt() },
		"close":        func(e ends) { e.input.Close() },
		"disconnect":   func(e ends) { e.clientPeer.Write([]byte("unread")); e.clientPeer.Close() },
		"client reset": func(e ends) { e.client.Reset() },
		"wake":         func(e ends) { e.spot.Wake() },
		"deadline":     nil,
	}
	for _, poller := range []bool{true, false} {
		for _, early := range []bool{true, false} {
			l := newLot(t, poller)
			var resumed atomic.Int32
			for _, event := range events {
				e := ends{spot: new(Spot)}
				e.input, e.inputPeer = connect(t)
				e.client, e.clientPeer = connect(t)
				w := Wait{Input: e.input, Peer: e.client}
				if event == nil {
					w.Until, event = time.Now().Add(time.Millisecond), func(ends) {}
				}
				if early {
					event(e)
				}
				l.Park(e.spot, jobFunc(func() { e.spot.Leave(); resumed.Add(1) }), w)
				if !early {
					event(e)
				}
			}
			testenv.Eventually(t, "all jobs are resumed", func() bool { return int(resumed.Load()) == len(events) })
			if waiting, n := l.Stats(); waiting != 0 || int(n) != len(events) || l.Turnover() != 2*n {
				t.Errorf("poller %t, early %t: %d waiting, %d resumed", poller, early, waiting, n)
			}
		}
	}
}

// echoJob echoes bytes until EOF, and parks whenever there are none.
type echoJob struct {
	lot  *Lot
	spot Spot
	conn *wire.Conn
	b    [1]byte
	done chan bool
}

func startEcho(t *testing.T, l *Lot) (j *echoJob, roundTrip func()) {
	c, peer := connect(t)
	j = &echoJob{lot: l, conn: c, done: make(chan bool)}
	t.Cleanup(func() { peer.Close(); <-j.done })
	j.Run()
	peer.SetDeadline(time.Now().Add(time.Minute))
	b := make([]byte, 1)
	return j, func() {
		peer.Write(b)
		if _, err := peer.Read(b); err != nil {
			t.Error(err)
		}
	}
}

func (j *echoJob) Run() {
	n, err := j.conn.TryRead(j.b[:])
	for ; n > 0; n, err = j.conn.TryRead(j.b[:]) {
		j.conn.Write(j.b[:])
	}
	if err == os.ErrDeadlineExceeded {
		j.lot.Park(&j.spot, j, Wait{Input: j.conn, Until: time.Now().Add(time.Hour)})
		return
	}
	j.spot.Leave()
	close(j.done)
}

// No event is lost, and no job runs twice at the same time, while events race with Park.
func TestConcurrentEvents(t *testing.T) {
	for _, poller := range []bool{true, false} {
		l := newLot(t, poller)
		var clients sync.WaitGroup
		for range 50 {
			j, roundTrip := startEcho(t, l)
			clients.Go(func() {
				for i := range 50 {
					if i%3 == 0 {
						j.spot.Wake()
					}
					roundTrip()
				}
			})
		}
		clients.Wait()
	}
}

func TestParkingAgainDoesNotAllocate(t *testing.T) {
	testenv.SkipUnlessLinux(t, "epoll")
	_, roundTrip := startEcho(t, newLot(t, true))
	if n := testing.AllocsPerRun(200, roundTrip); n > 0 {
		t.Errorf("%.0f allocations", n)
	}
}

func TestWakeHereRunsAParkedJobBeforeItReturns(t *testing.T) {
	l := newLot(t, false)
	var s Spot
	runs := make(chan bool, 2)
	job := jobFunc(func() { runs <- true })
	l.Park(&s, job, Wait{})
	s.WakeHere()
	if waiting, resumed := l.Stats(); len(runs) != 1 || waiting != 0 || resumed != 1 {
		t.Fatalf("%d runs; %d jobs wait, and %d have resumed", len(runs), waiting, resumed)
	}

	// A job that is running does not miss the event.
	s.WakeHere()
	l.Park(&s, job, Wait{})
	testenv.Eventually(t, "it runs again", func() bool { return len(runs) == 2 })
	s.Leave()
}
