package proxy

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// A tcpRig is a rig whose second listener forwards TCP to the balancer "db".
type tcpRig struct {
	*rig
	tcpAddr string
	access  *logBuffer
}

// startTCP starts a tcpRig. The change function can be nil.
func startTCP(t *testing.T, change func(c *Config, l *Listener)) *tcpRig {
	access, lines := startAccessLog(t)
	l := Listener{Listener: testenv.Listen(t), TCP: &TCP{Balancer: "db"}}
	r := startProxy(t, func(c *Config) {
		c.AccessLog = access
		if change != nil {
			change(c, &l)
		}
		c.Listeners = append(c.Listeners, l)
	})
	r.apply(fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	return &tcpRig{r, l.Listener.Addr().String(), lines}
}

// addWorker registers a TCP worker that serves each connection, and then closes it. The result stops it.
func (r *tcpRig) addWorker(name string, serve func(*net.TCPConn)) (kill func()) {
	l := testenv.Listen(r.t)
	var running sync.WaitGroup
	var open sync.Map
	accepting := make(chan struct{})
	go func() {
		defer close(accepting)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			open.Store(c, true)
			running.Go(func() {
				defer c.Close()
				serve(c.(*net.TCPConn))
			})
		}
	}()
	kill = func() {
		l.Close()
		<-accepting
		for c := range open.Range {
			c.(*net.TCPConn).SetLinger(0)
			c.(*net.TCPConn).Close()
		}
		running.Wait()
	}
	r.t.Cleanup(kill)
	r.registerTCP(name, l.Addr())
	return kill
}

func (r *tcpRig) registerTCP(name string, at net.Addr) {
	route, address := fsm.JVMRoute(name), at.(*net.TCPAddr)
	c := fsm.NodeConfig{Type: fsm.TypeTCP, Balancer: "db", Host: address.IP.String(), Port: address.Port, Ping: 10_000, Smax: -1, KeepsBalancer: true}
	r.apply(
		fsm.Command{Op: fsm.OpConfig, Route: route, Config: &c},
		fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{fsm.TCPAlias}, Contexts: []fsm.Path{fsm.TCPPath("db")}},
		fsm.Command{Op: fsm.OpStatus, Route: route, Load: 100},
	)
}

// greetAs returns a server that speaks first, with a line that has its name, and then echoes.
func greetAs(name string) func(*net.TCPConn) {
	return func(c *net.TCPConn) {
		io.WriteString(c, name+"\n")
		io.Copy(c, struct{ io.Reader }{c})
	}
}

// connect returns a connection to the TCP listener, and the name of its worker.
func (r *tcpRig) connect() (*rawClient, string) {
	r.t.Helper()
	c := dial(r.t, r.tcpAddr)
	name, err := c.r.ReadString('\n')
	if err != nil {
		r.t.Fatalf("no greeting: %v", err)
	}
	return c, strings.TrimSpace(name)
}

// wantRefused checks that a new connection ends without any data.
func (r *tcpRig) wantRefused() {
	r.t.Helper()
	c, err := net.DialTimeout("tcp", r.tcpAddr, patience)
	if err != nil {
		return // the reset has arrived before Dial returned
	}
	defer c.Close()
	wantEnd(r.t, c)
}

func (c *rawClient) wantEcho(text string) {
	c.t.Helper()
	c.send(text)
	expectBytes(c.t.(*testing.T), c.r, []byte(text))
}
