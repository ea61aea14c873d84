package localcluster

import (
	"os/exec"
	"testing"
)

func TestPortStaysFreeWhileProcessesStart(t *testing.T) {
	port, err := FreePort(0)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 200 {
			if err := exec.Command("true").Run(); err != nil {
				t.Error(err)
				return
			}
		}
	}()
	defer func() { <-done }()
	for {
		if !isPortFree(port) {
			t.Fatalf("port %d is in use after a check found it free", port)
		}
		select {
		case <-done:
			return
		default:
		}
	}
}
