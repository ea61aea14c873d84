package mcmp

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

// from connects as a machine with another address.
func (r *rig) from(t *testing.T, address string) *workerConn {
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

// workersIn names the workers in an answer to INFO.
func workersIn(a answer) string {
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

// A worker that begins is told of the workers at its address, everybody else of all.
func TestInfoForOneWorker(t *testing.T) {
	r := newRig(t, nil)
	for _, at := range []string{"2", "3", "4"} {
		if a := r.from(t, "127.0.0."+at).ask("CONFIG", "/", configAt("w"+at, "127.0.0."+at)); a.status != 200 {
			t.Fatal(a)
		}
	}
	r.from(t, "127.0.0.4").ask("CONFIG", "/", "JVMRoute=outside&Host=10.0.0.9&Port=8080&Type=http")
	const all = "w2 w3 w4 outside"

	w3 := r.from(t, "127.0.0.3")
	if a := w3.ask("INFO", "/", ""); workersIn(a) != "w3" {
		t.Errorf("the worker is told of %q", workersIn(a))
	}
	if a := w3.ask("INFO", "/", ""); workersIn(a) != all {
		t.Errorf("its management is told of %q", workersIn(a))
	}
	if a := r.from(t, "127.0.0.4").ask("INFO", "/", ""); workersIn(a) != "w4 outside" {
		t.Errorf("two workers on one machine are told of %q", workersIn(a))
	}
	if a := r.from(t, "127.0.0.5").ask("INFO", "/", ""); workersIn(a) != all {
		t.Errorf("a worker on a new machine is told of %q", workersIn(a))
	}
	person := r.from(t, "127.0.0.3")
	person.say("INFO / HTTP/1.1\r\nHost: lb\r\nUser-Agent: curl/8\r\n\r\n")
	if a := person.hear("INFO"); workersIn(a) != all {
		t.Errorf("a person is told of %q", workersIn(a))
	}
}

// A worker that was not told of itself is refused once, because it would not remove the applications that it has no
// more.
func TestWorkerIsToldOfItselfInTheEnd(t *testing.T) {
	r := newRig(t, nil)
	r.from(t, "127.0.0.2").ask("CONFIG", "/", configAt("w2", "127.0.0.2"))
	r.from(t, "127.0.0.3").ask("CONFIG", "/", configAt("w3", "127.0.0.3"))

	begin := func() (told string, config answer) {
		c := r.from(t, "127.0.0.2") // another way to the same worker
		told = workersIn(c.ask("INFO", "/", ""))
		return told, c.ask("CONFIG", "/", configAt("w3", "127.0.0.3"))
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

// Who writes the CONFIG of a worker by hand is not refused for what a worker on the same machine was told.
func TestConfigByHand(t *testing.T) {
	r := newRig(t, nil)
	r.from(t, "127.0.0.2").ask("CONFIG", "/", configAt("w2", "127.0.0.2"))
	r.from(t, "127.0.0.3").ask("CONFIG", "/", configAt("w3", "127.0.0.3"))
	if a := r.from(t, "127.0.0.2").ask("INFO", "/", ""); workersIn(a) != "w2" {
		t.Errorf("the worker is told of %q", workersIn(a))
	}
	person, body := r.from(t, "127.0.0.2"), configAt("w3", "127.0.0.3")
	person.say(fmt.Sprintf("CONFIG / HTTP/1.1\r\nHost: lb\r\nUser-Agent: curl/8\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	if a := person.hear("CONFIG"); a.status != 200 {
		t.Error(a)
	}
}
