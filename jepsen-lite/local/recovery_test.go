package local

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// A late election is recorded, and the run continues.
func TestLateLeader(t *testing.T) {
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	cluster, err := localcluster.New(localcluster.Config{Program: sleep, Dir: dir, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}
	r := cluster.Replicas[0]
	r.Command = func(cmd *exec.Cmd) { cmd.Args = []string{"sleep", "60"} }
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	listener, err := net.Listen("tcp", r.Admin)
	if err != nil {
		t.Fatal(err)
	}
	firstAsked := sync.OnceValue(time.Now)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		leader := ""
		if time.Since(firstAsked()) > 200*time.Millisecond {
			leader = r.Name
		}
		fmt.Fprintf(w, `{"cluster": {"leader": %q}}`, leader)
	})}
	go server.Serve(listener)
	defer server.Close()

	record, err := history.Create(dir, history.About{})
	if err != nil {
		t.Fatal(err)
	}
	l := &localRunner{cluster: cluster, record: record}
	if err := l.awaitLeader(t.Context(), "freeze lb1", 50*time.Millisecond, time.Minute); err != nil {
		t.Errorf("the run ends: %v", err)
	}
	if err := record.Close(); err != nil {
		t.Fatal(err)
	}
	_, list, err := history.Read(dir)
	if err != nil || len(list) != 1 || list[0].Kind != history.Recovery || list[0].Outcome != history.Refused {
		t.Errorf("recorded %v, %v; want that there was no leader in time", list, err)
	}
}
