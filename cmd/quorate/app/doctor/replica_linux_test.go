package doctor

import (
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/test/testenv"
)

func TestDoctorWaitsForItsOwnAdvertisement(t *testing.T) {
	// The sender shares its port with the check, so that no other process can take it. On Linux,
	// the check also receives unicast datagrams, which stay on loopback.
	shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { must(t, syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)) })
	}}
	sender, err := shared.ListenPacket(t.Context(), "udp4", "127.0.0.2:0")
	must(t, err)
	defer sender.Close()
	to := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: sender.LocalAddr().(*net.UDPAddr).Port}
	cfg := loopbackConfig(t)
	a := &cfg.MCMP.Advertise
	a.Enabled, a.Port, a.Interfaces = true, to.Port, []string{"lo"}
	var heard, unheard report
	var done atomic.Bool
	go func() {
		heard.checkAdvertising(t.Context(), cfg, []string{"0.0.0.0:6666"})
		done.Store(true)
	}()
	testenv.Eventually(t, "the check has ended", func() bool {
		for _, address := range []string{"127.0.0.1:7777", "127.0.0.1:6666"} {
			p := advertise.Packet{Status: 200, Date: "Tue, 24 Nov 2026 21:00:00 GMT", Sequence: 1, Server: address, Address: address, URL: "/", Protocol: "http", Host: "lb"}
			_, err := sender.WriteTo(p.Append(nil, advertise.Salt(nil, false)), to)
			must(t, err)
		}
		return done.Load()
	})
	wantFindings(t, heard.findings, "ok advertising: advertisement for 127.0.0.1:6666 received on "+a.Group)

	a.Interfaces = []string{"absent"}
	unheard.checkAdvertising(t.Context(), cfg, []string{"127.0.0.1:6666"})
	wantFindings(t, unheard.findings, "warn advertising: no advertisement for 127.0.0.1:6666 was received")
}
