package admin

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

const acmeHost = "xn--bcher-kva.example" // bücher.example

// newACMEAPI returns a server that obtains a certificate for acmeHost, with the given records.
func newACMEAPI(t *testing.T, records ...fsm.ACMERecord) *testAPI {
	a := newTestAPI(t, nil)
	a.cluster.editSettings(t, func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{acmeHost}, AcceptTerms: true} })
	for _, r := range records {
		a.cluster.mustApply(t, r.WriteCommand(""))
	}
	return a
}

func TestRenewalKeepsAHealthyOrder(t *testing.T) {
	a := newACMEAPI(t, fsm.ACMERecord{Host: acmeHost, RenewAt: 9000, OrderURL: "order"})
	r := a.call("POST /api/v1/certificates/B%C3%BCcher.example./renew", "")
	wantBody(r, api.CertificateRenewal{Host: acmeHost, Index: 7})
	wantEqual(t, "commands", len(r.commands), 1)
	wantEqual(t, "the record", a.cluster.state().ACMERecord(acmeHost), fsm.ACMERecord{Host: acmeHost, Revision: 2, OrderURL: "order"})
}

func TestRenewalEndsTheBackoffOfTheHostAndTheAccount(t *testing.T) {
	a := newACMEAPI(t, fsm.ACMERecord{Host: acmeHost, OrderURL: "order", Failures: 1, RetryAt: 9000}, fsm.ACMERecord{Failures: 1, RetryAt: 9000})
	a.call("POST /api/v1/certificates/"+acmeHost+"/renew", "").wantStatus(200)
	wantEqual(t, "the host", a.cluster.state().ACMERecord(acmeHost), fsm.ACMERecord{Host: acmeHost, Revision: 2})
	wantEqual(t, "the account", a.cluster.state().ACMERecord(""), fsm.ACMERecord{Revision: 2})
}

func TestRenewalNeedsAListedHostAndALeader(t *testing.T) {
	a := newACMEAPI(t)
	a.call("POST /api/v1/certificates/other.example/renew", "").wantRejected(404, "")
	a.cluster.down = errors.New("no leader")
	a.call("POST /api/v1/certificates/"+acmeHost+"/renew", "").wantRejected(503, "")
}

func TestKeyRotationBecomesDueForARegisteredAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const request = "POST /api/v1/certificates/rotate-account-key"
		newACMEAPI(t).call(request, "").wantRejected(404, "")
		a := newACMEAPI(t, fsm.ACMERecord{AccountURL: "account", Failures: 2})
		wantBody(a.call(request, ""), map[string]int{"index": 7})
		wantEqual(t, "the account", a.cluster.state().ACMERecord(""), fsm.ACMERecord{Revision: 2, AccountURL: "account", RenewAt: time.Now().UnixMilli()})
	})
}

func TestRenewalStopsAtItsFirstFailure(t *testing.T) {
	a := newACMEAPI(t, fsm.ACMERecord{Failures: 1, RetryAt: 9000})
	proposals := 0
	a.cfg.Operate.Propose = func(context.Context, fsm.Command) (fsm.Result, uint64, error) {
		proposals++
		return fsm.Result{}, 0, errors.New("no leader")
	}
	a.call("POST /api/v1/certificates/"+acmeHost+"/renew", "").wantError(503, "")
	wantEqual(t, "proposals", proposals, 1)
}

func TestRenewalNamesAMalformedHost(t *testing.T) {
	r := newACMEAPI(t).call("POST /api/v1/certificates/a_b/renew", "")
	wantEqual(t, "the detail", r.wantRejected(404, "").Detail, "a_b is not in shared.acme.hosts")
}
