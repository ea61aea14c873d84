package mcmp

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// dialFrom connects from the given loopback address.
func (r *testServer) dialFrom(t *testing.T, address string) *workerConn {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	c, err := d.Dial("tcp", r.addr)
	if err != nil {
		t.Skip("this system has one loopback address:", err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(20 * time.Second))
	return &workerConn{Conn: c, t: t, r: bufio.NewReader(c)}
}

// workersIn returns the names of the workers in an INFO reply.
func workersIn(a testReply) string {
	var list []string
	for line := range strings.Lines(a.body) {
		if _, rest, ok := strings.Cut(line, ",Name: "); ok {
			name, _, _ := strings.Cut(rest, ",")
			list = append(list, name)
		}
	}
	return strings.Join(list, " ")
}

func configAt(route, host string) string {
	return fmt.Sprintf("JVMRoute=%s&Host=%s&Port=8080&Type=http", route, host)
}

// newFilteringServer returns a server that treats every cluster as large.
func newFilteringServer(t *testing.T) *testServer {
	r := newTestServer(t, nil)
	r.server.infoFilter.mu.Lock()
	defer r.server.infoFilter.mu.Unlock()
	r.server.infoFilter.maxUnfiltered = 0
	return r
}

func TestWorkerAtAnothersAddressRegistersAtItsFirstAttempt(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Gone = func(fsm.JVMRoute) bool { return true } })
	r.dialFrom(t, "127.0.0.2").roundTrip("CONFIG", "/", configAt("w2", "127.0.0.2"))
	r.dialFrom(t, "127.0.0.3").roundTrip("CONFIG", "/", configAt("w3", "127.0.0.3"))
	moved := r.dialFrom(t, "127.0.0.2")
	listed := workersIn(moved.roundTrip("INFO", "/", ""))
	reply := moved.roundTrip("CONFIG", "/", configAt("w3", "127.0.0.2"))
	if listed != "w2 w3" || reply.status != 200 {
		t.Errorf("INFO lists %q, and CONFIG returns %v", listed, reply)
	}
}

// A registering worker's INFO lists only the workers at its address. All other senders get the full
// list.
func TestInfoForOneWorker(t *testing.T) {
	r := newFilteringServer(t)
	for _, at := range []string{"2", "3", "4"} {
		if a := r.dialFrom(t, "127.0.0."+at).roundTrip("CONFIG", "/", configAt("w"+at, "127.0.0."+at)); a.status != 200 {
			t.Fatal(a)
		}
	}
	r.dialFrom(t, "127.0.0.4").roundTrip("CONFIG", "/", "JVMRoute=outside&Host=10.0.0.9&Port=8080&Type=http")
	const all = "w2 w3 w4 outside"

	w3 := r.dialFrom(t, "127.0.0.3")
	if a := w3.roundTrip("INFO", "/", ""); workersIn(a) != "w3" {
		t.Errorf("the worker is told of %q", workersIn(a))
	}
	if a := w3.roundTrip("INFO", "/", ""); workersIn(a) != all {
		t.Errorf("its management is told of %q", workersIn(a))
	}
	if a := r.dialFrom(t, "127.0.0.4").roundTrip("INFO", "/", ""); workersIn(a) != "w4 outside" {
		t.Errorf("two workers on one machine are told of %q", workersIn(a))
	}
	if a := r.dialFrom(t, "127.0.0.5").roundTrip("INFO", "/", ""); workersIn(a) != "" {
		t.Errorf("a worker on a new machine is told of %q", workersIn(a))
	}
	person := r.dialFrom(t, "127.0.0.3")
	person.writeRaw("INFO / HTTP/1.1\r\nHost: lb\r\nUser-Agent: curl/8\r\n\r\n")
	if a := person.readReply("INFO"); workersIn(a) != all {
		t.Errorf("a person is told of %q", workersIn(a))
	}
}

// A worker that was omitted from its INFO reply is rejected once, because it would otherwise not
// remove the contexts that it no longer has.
func TestOmittedWorkerAppearsInNextInfo(t *testing.T) {
	r := newFilteringServer(t)
	r.dialFrom(t, "127.0.0.2").roundTrip("CONFIG", "/", configAt("w2", "127.0.0.2"))
	r.dialFrom(t, "127.0.0.3").roundTrip("CONFIG", "/", configAt("w3", "127.0.0.3"))

	begin := func() (told string, config testReply) {
		c := r.dialFrom(t, "127.0.0.2") // the same worker, from another source address
		told = workersIn(c.roundTrip("INFO", "/", ""))
		return told, c.roundTrip("CONFIG", "/", configAt("w3", "127.0.0.3"))
	}
	if told, a := begin(); told != "w2" || a.status != 500 || a.kind() != typeGeneral {
		t.Errorf("told of %q, then %v", told, a)
	}
	if told, a := begin(); told != "w2 w3" || a.status != 200 {
		t.Errorf("the next time told of %q, then %v", told, a)
	}
	if list := r.server.Refused(); len(list) != 0 {
		t.Errorf("people are told: %v", list)
	}
}

// A manually sent CONFIG is not rejected because of the filtered INFO reply to a worker on the same
// host.
func TestManualConfigIgnoresInfoFilter(t *testing.T) {
	r := newFilteringServer(t)
	r.dialFrom(t, "127.0.0.2").roundTrip("CONFIG", "/", configAt("w2", "127.0.0.2"))
	r.dialFrom(t, "127.0.0.3").roundTrip("CONFIG", "/", configAt("w3", "127.0.0.3"))
	if a := r.dialFrom(t, "127.0.0.2").roundTrip("INFO", "/", ""); workersIn(a) != "w2" {
		t.Errorf("the worker is told of %q", workersIn(a))
	}
	person, body := r.dialFrom(t, "127.0.0.2"), configAt("w3", "127.0.0.3")
	person.writeRaw(fmt.Sprintf("CONFIG / HTTP/1.1\r\nHost: lb\r\nUser-Agent: curl/8\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	if a := person.readReply("CONFIG"); a.status != 200 {
		t.Error(a)
	}
}
