package localuser

import (
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/quorate/quorate/test/testenv"
)

func TestOwnAccountIsPrivilegedWhileItsSocketExists(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(address, func(t *testing.T) {
			listener, err := net.Listen("tcp", address)
			if err != nil {
				t.Skip("this machine has no IPv6:", err)
			}
			client, server := connect(t, listener)
			local, remote := client.LocalAddr().(*net.TCPAddr), client.RemoteAddr().(*net.TCPAddr)
			s, found := findSocket(local, remote)
			if !found {
				t.Fatal("the socket is not in the table")
			}
			if testenv.IsWine() && local.IP.To4() == nil && s.pid == 0 {
				t.Skip("Wine lists an IPv6 socket without its process")
			}
			if IsUnprivileged(server) {
				t.Error("the service's own account is unprivileged")
			}
			other := net.IPv4(127, 0, 0, 2)
			for _, pair := range [][2]*net.TCPAddr{
				{{IP: other, Port: local.Port}, remote},
				{local, {IP: other, Port: remote.Port}},
				{{IP: local.IP, Port: 1}, remote},
				{local, {IP: remote.IP, Port: 1}},
			} {
				if hasPrivilegedOwner(pair[0], pair[1]) {
					t.Errorf("%v stands in for %v to %v", pair, local, remote)
				}
			}
			client.(*net.TCPConn).SetLinger(0)
			client.Close()
			testenv.Eventually(t, "the closed socket is unprivileged", func() bool { return IsUnprivileged(server) })
		})
	}
}

// serverVariable makes the test binary a client of the address that it contains.
const serverVariable = "QUORATE_TEST_SERVER"

// The client is another process, whose token is like that of an administrator without elevation.
func TestTokenIsThatOfTheClientsProcess(t *testing.T) {
	if address := os.Getenv(serverVariable); address != "" {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, conn)
		return
	}
	listener := testenv.Listen(t)
	defer listener.Close()
	client := exec.Command(os.Args[0], testenv.RerunFlags(t)...)
	client.Env = append(os.Environ(), serverVariable+"="+listener.Addr().String())
	client.SysProcAttr = &syscall.SysProcAttr{Token: syscall.Token(tokenWithoutElevation(t))}
	if err := client.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		client.Wait()
		listener.Close() // ends Accept if the client fails
	}()
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()

	s, _ := findSocket(server.RemoteAddr().(*net.TCPAddr), server.LocalAddr().(*net.TCPAddr))
	if int(s.pid) != client.Process.Pid {
		t.Fatalf("the socket belongs to process %d, want %d", s.pid, client.Process.Pid)
	}
	if s.hasRightsOf(parseSID(t, serviceAccount)) {
		t.Error("the client has the rights of a service under another account")
	}
	if IsUnprivileged(server) {
		t.Error("the client lacks the rights of a service under its own account")
	}
}

// tokenWithoutElevation returns this process's token with the group Administrators disabled.
func tokenWithoutElevation(t *testing.T) (restricted windows.Token) {
	var own windows.Token
	if err := windows.OpenProcessToken(windows.CurrentProcess(), windows.TOKEN_ALL_ACCESS, &own); err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	disabled := windows.SIDAndAttributes{Sid: parseSID(t, administrators)}
	create := windows.NewLazySystemDLL("advapi32.dll").NewProc("CreateRestrictedToken")
	if ok, _, err := create.Call(uintptr(own), 0, 1, uintptr(unsafe.Pointer(&disabled)), 0, 0, 0, 0, uintptr(unsafe.Pointer(&restricted))); ok == 0 {
		t.Fatal(err)
	}
	t.Cleanup(func() { restricted.Close() })
	return restricted
}

func TestElevatedClientHasTheRightsOfAnyService(t *testing.T) {
	isElevated, err := windows.Token(0).IsMember(parseSID(t, administrators))
	if err != nil || !isElevated {
		t.Skip("this test needs an elevated administrator:", err)
	}
	if !(socket{pid: uint32(os.Getpid())}).hasRightsOf(parseSID(t, serviceAccount)) {
		t.Error("an elevated administrator lacks the rights of the service")
	}
}

func TestProcessThatIsNewerThanTheSocketIsNotItsOwner(t *testing.T) {
	for age, wantOwner := range map[time.Duration]bool{0: true, 24 * time.Hour: false} {
		s := socket{pid: uint32(os.Getpid()), boundAt: windows.NsecToFiletime(time.Now().Add(-age).UnixNano())}
		token, err := s.openToken()
		if err == nil {
			token.Close()
		}
		if (err == nil) != wantOwner {
			t.Errorf("a socket that is %v old: error %v, want an owner: %t", age, err, wantOwner)
		}
	}
}
