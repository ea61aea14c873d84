package control_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

const acmeHost = "xn--bcher-kva.example" // bücher.example

// newACMEAPI returns a server that obtains a certificate for acmeHost, with the given records.
func newACMEAPI(t *testing.T, records ...fsm.ACMERecord) *testAPI {
	a := newTestAPI(t, nil)
	a.Cluster.EditSettings(t, func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{acmeHost}, AcceptTerms: true} })
	for _, r := range records {
		a.Cluster.MustApply(t, r.WriteCommand(""))
	}
	return a
}

func TestRenewalKeepsAHealthyOrder(t *testing.T) {
	a := newACMEAPI(t, fsm.ACMERecord{Host: acmeHost, RenewAt: 9000, OrderURL: "order"})
	r := a.Call("POST /api/v1/certificates/B%C3%BCcher.example./renew", "")
	apitest.WantBody(r, api.CertificateRenewal{Host: acmeHost, Index: 7})
	apitest.WantEqual(t, "commands", len(r.Commands), 1)
	apitest.WantEqual(t, "the record", a.Cluster.Current().ACMERecord(acmeHost), fsm.ACMERecord{Host: acmeHost, Revision: 2, OrderURL: "order"})
}

func TestRenewalEndsTheBackoffOfTheHostAndTheAccount(t *testing.T) {
	a := newACMEAPI(t, fsm.ACMERecord{Host: acmeHost, OrderURL: "order", Failures: 1, RetryAt: 9000}, fsm.ACMERecord{Failures: 1, RetryAt: 9000})
	a.Call("POST /api/v1/certificates/"+acmeHost+"/renew", "").WantStatus(200)
	apitest.WantEqual(t, "the host", a.Cluster.Current().ACMERecord(acmeHost), fsm.ACMERecord{Host: acmeHost, Revision: 2})
	apitest.WantEqual(t, "the account", a.Cluster.Current().ACMERecord(""), fsm.ACMERecord{Revision: 2})
}

func TestRenewalNeedsAListedHostAndALeader(t *testing.T) {
	a := newACMEAPI(t)
	a.Call("POST /api/v1/certificates/other.example/renew", "").WantRejected(404, "")
	a.Cluster.Down = errors.New("no leader")
	a.Call("POST /api/v1/certificates/"+acmeHost+"/renew", "").WantRejected(503, "")
}

func TestKeyRotationBecomesDueForARegisteredAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const request = "POST /api/v1/certificates/rotate-account-key"
		newACMEAPI(t).Call(request, "").WantRejected(404, "")
		a := newACMEAPI(t, fsm.ACMERecord{AccountURL: "account", Failures: 2})
		apitest.WantBody(a.Call(request, ""), map[string]int{"index": 7})
		apitest.WantEqual(t, "the account", a.Cluster.Current().ACMERecord(""), fsm.ACMERecord{Revision: 2, AccountURL: "account", RenewAt: time.Now().UnixMilli()})
	})
}

func TestRenewalIsOneProposal(t *testing.T) {
	a := newACMEAPI(t, fsm.ACMERecord{Failures: 1, RetryAt: 9000})
	proposals := 0
	a.Cluster.Apply = func(...fsm.Command) ([]fsm.Result, error) {
		proposals++
		return nil, errors.New("no leader")
	}
	a.Call("POST /api/v1/certificates/"+acmeHost+"/renew", "").WantError(503, "")
	apitest.WantEqual(t, "proposals", proposals, 1)
}

func TestRenewalNamesAMalformedHost(t *testing.T) {
	r := newACMEAPI(t).Call("POST /api/v1/certificates/a_b/renew", "")
	apitest.WantEqual(t, "the detail", r.WantRejected(404, "").Detail, "a_b is not in shared.acme.hosts")
}
