package proxy

import (
	"net"
	"syscall"
	"testing"
)

// failingListener returns these errors from Accept before it accepts connections.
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

// The errors of single connections are retried immediately. Only errors that persist are counted, with a pause each.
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
