package agent

import (
	"crypto/rand"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/test/testenv"
)

func TestCPUUseIncludesTheChildrenOfTheCommand(t *testing.T) {
	if !CanMeasureCPU {
		t.Error("CanMeasureCPU is false")
	}
	// The idle child comes last, so that its time cannot stand in for the sum. The busy one ends
	// with the test process, even if that is killed.
	p := startScript(t, `while kill -0 $PPID; do :; done & sleep 600 & trap "" TERM; : > "$1"; wait`)
	testenv.Eventually(t, "the busy child to count", func() bool {
		used, cpus, err := p.cpuUse()
		if err != nil || cpus <= 0 || cpus > float64(runtime.NumCPU()) {
			t.Fatalf("got %v CPUs and %v", cpus, err)
		}
		return used >= 50*time.Millisecond
	})
	p.terminate()
	wantStatus(t, p, 0)
	_, _, err := p.cpuUse()
	if err == nil {
		t.Error("no error after the command has exited")
	}
}

func TestChildrenOfEveryThreadAreFound(t *testing.T) {
	// The goroutines hold different threads, so at most one runs on the first.
	started := make(chan int)
	var threads sync.WaitGroup
	t.Cleanup(threads.Wait)
	for range 2 {
		threads.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			child := exec.CommandContext(t.Context(), "sleep", "600")
			err := child.Start()
			if err != nil {
				t.Error(err)
				started <- 0
				return
			}
			started <- child.Process.Pid
			child.Wait()
		})
	}
	for _, pid := range []int{<-started, <-started} {
		if got := childrenOf(os.Getpid()); !slices.Contains(got, pid) {
			t.Errorf("%v lacks %d", got, pid)
		}
	}
}

func TestSupervisorIsToldOfTheRegistrationAndTheStop(t *testing.T) {
	address := &net.UnixAddr{Net: "unixgram", Name: "@quorate-" + rand.Text()}
	socket, err := net.ListenUnixgram(address.Net, address)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	t.Setenv("NOTIFY_SOCKET", address.Name)
	withFixture(t, 1, func(f *fixture) {
		f.cfg.Supervisor = hostenv.OpenSupervisor(f.cfg.Log)
		r := f.start(nil)
		f.pass(time.Minute)
		f.signal()
		r.wantExit(0)
		f.cfg.Supervisor.Tell("END")
	})
	var got []string
	for !slices.Contains(got, "END") {
		buffer := make([]byte, 256)
		n, err := socket.Read(buffer)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, string(buffer[:n]))
	}
	if want := []string{"READY=1", "STOPPING=1\nEXTEND_TIMEOUT_USEC=120000000", "END"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
