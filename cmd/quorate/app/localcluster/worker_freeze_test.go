package localcluster

import (
	"net/http"
	"testing"
	"time"
)

func TestFrozenWorkerDoesNotRespond(t *testing.T) {
	w := newWorker(t, "w1")
	me := NewUser(w.Address.String())
	defer me.HangUp()
	w.Freeze()
	if err := me.Connect(); err != nil {
		t.Fatalf("a frozen worker refuses a connection: %v", err)
	}
	answered := make(chan error, 1)
	go func() {
		_, _, err := me.Exchange(http.MethodGet, "GET /shop/plain HTTP/1.1\r\nHost: localhost\r\n\r\n")
		answered <- err
	}()
	select {
	case err := <-answered:
		t.Fatalf("a frozen worker answers, error %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	w.Thaw()
	if err := <-answered; err != nil {
		t.Errorf("after the thaw: %v", err)
	}
	w.Freeze()
	w.Kill() // must not block on a frozen worker
}
