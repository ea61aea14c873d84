package localuser

import (
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestOnlyAnOpenSocketHasAnOwner(t *testing.T) {
	for name, find := range map[string]func(local, remote *net.TCPAddr) (int, bool){"netlink": ownerByNetlink, "proc": ownerByProc} {
		client, _ := connect(t, testenv.Listen(t))
		local, remote := client.LocalAddr().(*net.TCPAddr), client.RemoteAddr().(*net.TCPAddr)
		testenv.Eventually(t, name+" finds the socket", func() bool { // /proc can skip a line while the list changes
			uid, found := find(local, remote)
			return found && uid == os.Geteuid()
		})
		if _, found := find(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: local.Port}, remote); found {
			t.Errorf("%s: finds it under another address", name)
		}
		client.Close()
		if uid, found := find(local, remote); found {
			t.Errorf("%s: the closed socket belongs to %d", name, uid)
		}
		listener := testenv.Listen(t)
		if uid, found := find(listener.Addr().(*net.TCPAddr), remote); found {
			t.Errorf("%s: a listener stands in for the connection of %d", name, uid)
		}
		listener.Close()
	}
}

func TestRealLsofFindsOnlyAnOpenSocket(t *testing.T) {
	if _, err := exec.LookPath("lsof"); err != nil {
		t.Skip("lsof is not installed")
	}
	client, _ := connect(t, testenv.Listen(t))
	local, remote := client.LocalAddr().(*net.TCPAddr), client.RemoteAddr().(*net.TCPAddr)
	testenv.Eventually(t, "lsof finds the socket", func() bool { // it reads /proc too
		uid, found := ownerByLsof(local, remote)
		return found && uid == os.Geteuid()
	})
	client.Close()
	if uid, found := ownerByLsof(local, remote); found {
		t.Errorf("the closed socket belongs to %d", uid)
	}
}

func TestClientThatHasLeftIsUnprivileged(t *testing.T) {
	client, server := connect(t, testenv.Listen(t))
	if IsUnprivileged(server) {
		t.Error("the service's own user is unprivileged")
	}
	client.Close()
	if !IsUnprivileged(server) {
		t.Error("a closed socket is privileged")
	}
}

const withoutAccount = 60_123

func TestConnectionOfAnotherUserIsUnprivileged(t *testing.T) {
	client, server := connect(t, testenv.Listen(t))
	socket, err := client.(*net.TCPConn).File()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := socket.Chown(withoutAccount, -1); err != nil {
		t.Skip("only root can act as another user:", err)
	}
	if !IsUnprivileged(server) {
		t.Error("the other user is privileged")
	}
}

func TestGroupMembership(t *testing.T) {
	if !isInGroup(0, 0) || isInGroup(0, withoutAccount) || isInGroup(withoutAccount, 0) {
		t.Error("only root must be in the group 0, and not in an unknown group")
	}
}
