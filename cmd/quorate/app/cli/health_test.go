package cli

import (
	"context"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

// resolverWithCode returns a resolver whose in-memory DNS server responds to every query with the
// given response code and no records.
func resolverWithCode(rcode byte) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			var length [2]byte
			io.ReadFull(server, length[:])
			message := make([]byte, binary.BigEndian.Uint16(length[:]))
			if _, err := io.ReadFull(server, message); err == nil && len(message) > 3 {
				message[2], message[3] = 0x85, 0x80|rcode // an authoritative response
				server.Write(append(length[:], message...))
			}
		}()
		return client, nil
	}}
}

func TestHasNoAddressNeedsConfirmation(t *testing.T) {
	const noError, serverFailure, nameError = 0, 2, 3
	for _, test := range []struct {
		name  string
		rcode byte
		want  bool
	}{
		{"ready.test.", nameError, true},
		{"ready.test.", noError, true},
		{"ready.test.", serverFailure, false},
		{"127.0.0.1", nameError, false},
	} {
		if got := hasNoAddress(t.Context(), resolverWithCode(test.rcode), test.name); got != test.want {
			t.Errorf("%s with response code %d: %v, want %v", test.name, test.rcode, got, test.want)
		}
	}
}

func TestHealthWithoutVerificationSendsNoToken(t *testing.T) {
	replica := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token := r.Header.Get("Authorization"); token != "" {
			t.Errorf("the replica received %q", token)
		}
		io.WriteString(w, "ok\n")
	}))
	replica.Config.ErrorLog = log.New(io.Discard, "", 0)
	replica.StartTLS()
	defer replica.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"ok\n":               {"--addr", replica.Listener.Addr().String(), "--no-verify", "--token-file", token},
		"unknown authority":  {"--addr", replica.URL},
		"cannot be combined": {"--addr", replica.URL, "--no-verify", "--ca-file", token},
	} {
		var out strings.Builder
		if code := run(append([]string{"health"}, args...), nil, &out, &out); (code == 0) != (want == "ok\n") || !strings.Contains(out.String(), want) {
			t.Errorf("%v: exit %d, %q, want %q", args, code, &out, want)
		}
	}
}

func TestHealthFlagsSelectTheCheck(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"health --live", clitest.Stubs{clitest.On(api.CheckLive, "ok\n")}, 0, "ok\n"},
		{"health --joined", clitest.Stubs{clitest.On(api.CheckJoined, "ok\n")}, 0, "ok\n"},
	})
}
