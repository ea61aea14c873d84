package proxy

import (
	"net"
	"syscall"
	"testing"
)

// failingListener returns each of its errors from Accept once, and then accepts connections
// normally.
type failingListener struct {
	*net.TCPListener
	errors []syscall.Errno
}

func (l *failingListener) Accept() (net.Conn, error) {
	if len(l.errors) == 0 {
		return l.TCPListener.Accept()
	}
	err := l.errors[0]
	l.errors = l.errors[1:]
	return nil, &net.OpError{Op: "accept", Err: err}
}

// An accept error that affects only one connection is retried immediately. If errors persist, each
// further one is counted and followed by a pause.
func TestListenerSurvivesAcceptErrors(t *testing.T) {
	kinds := []syscall.Errno{syscall.EHOSTUNREACH, syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN,
		syscall.ENOPROTOOPT, syscall.EOPNOTSUPP, syscall.EPROTO, syscall.ECONNRESET, syscall.ETIMEDOUT}
	var failures []syscall.Errno
	for i := range maxFailedAccepts + 2 {
		failures = append(failures, kinds[i%len(kinds)])
	}
	r := startProxy(t, func(c *Config) {
		c.Listeners[0].Listener = &failingListener{c.Listeners[0].Listener.(*net.TCPListener), failures}
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.get("/").want(t, 200, "w1")
	if n := r.stats.acceptFailures.Load(); n != 2 {
		t.Errorf("%d accept failures were counted, want 2", n)
	}
}
