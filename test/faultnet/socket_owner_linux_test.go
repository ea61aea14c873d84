package faultnet

import (
	"net"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestSocketInodeIdentifiesPeer(t *testing.T) {
	a, b, err := connPair()
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	defer b.Close()
	raw, err := a.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var want syscall.Stat_t
	raw.Control(func(fd uintptr) { err = syscall.Fstat(int(fd), &want) })
	if err != nil {
		t.Fatal(err)
	}
	got, err := socketInode(b.RemoteAddr().(*net.TCPAddr), b.LocalAddr().(*net.TCPAddr))
	if err != nil || uint64(got) != want.Ino {
		t.Errorf("inode %d, %v, want %d", got, err, want.Ino)
	}
	if got, err := socketInode(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}); err == nil {
		t.Errorf("a socket that does not exist has the inode %d", got)
	}
}

func TestPeerIsConnectedUntilItReceivesTheEnd(t *testing.T) {
	for _, linger := range []int{-1, 0} { // a FIN, and a reset
		a, b, err := connPair()
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if !IsPeerConnected(a) {
			t.Error("an open connection has no peer")
		}
		a.SetLinger(linger)
		a.Close()
		testenv.Eventually(t, "the peer has received the end", func() bool { return !IsPeerConnected(a) })
	}
}
