package pool

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestDetachFreesASlot(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1, MaxConnections: 1, ConnectTimeout: time.Minute})
	first := open(t, p)
	waiting := openAsync(t, p, nil, nil)
	p.Detach(first)
	second, err := receive(t, waiting)
	if err != nil {
		t.Fatal(err)
	}
	p.Put(first, -1) // the second connection has taken the only slot, so Put closes the first
	wantStats(t, p, Stats{Open: 1})
	testenv.Eventually(t, "the first connection is closed", func() bool { return w.count() == 2 && w.open() == 1 })

	p.Detach(second)
	wantStats(t, p, Stats{})
	p.Put(second, -1)
	wantStats(t, p, Stats{Open: 1, Idle: 1})

	third := open(t, p)
	p.Detach(third)
	p.Drop(third, false)
	wantStats(t, p, Stats{})
}

// A full pool serves its waiters in order of arrival, even if a later waiter wants the server name
// of the connection that was just released.
func TestServerNamesShareTheQueueFairly(t *testing.T) {
	server, client := certificate("a.example")
	client.InsecureSkipVerify = true
	w := newWorker(t, "127.0.0.1:0", server)
	p := newPool(t, Config{Address: w.address(), TLS: client, MaxIdle: -1, MaxConnections: 1, ConnectTimeout: time.Minute})
	held, err := p.Open(Criteria{ServerName: "a.example"}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"b.example", "a.example", "a.example", "c.example"}
	var queued []chan opened
	for i, name := range names {
		done := make(chan opened, 1)
		queued = append(queued, done)
		go func() {
			c, err := p.Open(Criteria{ServerName: name}, nil, nil)
			done <- opened{c, err}
		}()
		wantStats(t, p, Stats{Open: 1, Waiting: i + 1})
	}
	for i, name := range names {
		p.Put(held, -1)
		if held, err = receive(t, queued[i]); err != nil {
			t.Fatal(err)
		}
		if got := held.TLS().ConnectionState().ServerName; got != name {
			t.Errorf("call %d for %s got a connection for %s", i, name, got)
		}
	}
	p.Drop(held, false)
	wantStats(t, p, Stats{})
	testenv.Eventually(t, "4 connections were made", func() bool { return w.count() == 4 })
}

func TestIdleLimitAppliesToEachServerName(t *testing.T) {
	server, client := certificate("a.example")
	client.InsecureSkipVerify = true
	w := newWorker(t, "127.0.0.1:0", server)
	for names, want := range map[int]int{1: 1, 10: 10, idleFactor + 5: idleFactor} {
		p := newPool(t, Config{Address: w.address(), TLS: client, MaxIdle: 1, ConnectTimeout: time.Minute, DefaultIdle: time.Hour})
		var conns []*Conn
		for i := range 2 * names {
			c, err := p.Open(Criteria{ServerName: strconv.Itoa(i%names) + ".example"}, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			echoByte(t, c, "1")
			conns = append(conns, c)
		}
		for _, c := range conns {
			p.Put(c, -1)
		}
		p.Sweep(time.Now())
		wantStats(t, p, Stats{Open: 2 * names, Idle: 2 * names})
		p.Sweep(time.Now())
		wantStats(t, p, Stats{Open: want, Idle: want})
		if c := p.Get(Criteria{ServerName: strconv.Itoa(names-1) + ".example"}); c != conns[len(conns)-1] {
			t.Errorf("with %d names, the most recent connection was closed", names)
		} else {
			p.Put(c, -1)
		}
	}
}
