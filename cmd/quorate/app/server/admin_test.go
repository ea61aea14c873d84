package server

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/handover"
)

func TestAdminAPIAcceptsTheHostNameOfItsAddress(t *testing.T) {
	const address = "lb1.example:7302"
	f := newFixture(t, "admin.address="+address, "admin.allowed_cidrs=192.0.2.0/24")
	for _, open := range []func() error{f.openReplica, f.openACME, f.openTraffic, f.openDeadWorkers, f.openSessionApplications, f.openMCMP, f.openFloatingIPs} {
		must(t, open())
	}

	// With an inherited socket, the name need not resolve.
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	f.takeover.Predecessor = &handover.Predecessor{Sockets: handover.Sockets{{Address: address, Listener: listener}}}
	must(t, f.openAdmin())
	f.takeover.Predecessor = nil

	for host, want := range map[string]int{address: http.StatusOK, "other.example:7302": http.StatusMisdirectedRequest} {
		response := httptest.NewRecorder()
		f.admin.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://"+host+"/api/v1/workers", nil))
		wantEqual(t, "the status for "+host, response.Code, want)
	}
}
