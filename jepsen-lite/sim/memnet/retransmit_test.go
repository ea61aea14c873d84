package memnet

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestDataOfClosedStreamArrivesWithNextRetransmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(0)
		l, err := n.Process("10.0.0.1").Listen("10.0.0.1:80")
		if err != nil {
			t.Fatal(err)
		}
		sender, err := n.Process("10.0.0.2").Dial(t.Context(), "10.0.0.1:80")
		if err != nil {
			t.Fatal(err)
		}
		receiver, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		links := Between("10.0.0.1", "10.0.0.2", 0)
		n.Cut(links...)
		sent := time.Now()
		io.WriteString(sender, "late")
		sender.Close()
		time.Sleep(4 * time.Second)
		delivered := n.HealWithBackoff(links...)

		data, err := io.ReadAll(receiver)
		if string(data) != "late" || err != nil {
			t.Errorf("read %q, %v", data, err)
		}
		const want = 6200 * time.Millisecond // 0.2 + 0.4 + 0.8 + 1.6 + 3.2 s
		if time.Since(sent) != want || delivered.Sub(sent) != want {
			t.Errorf("arrived after %s and announced for %s, want %s", time.Since(sent), delivered.Sub(sent), want)
		}
	})
}
