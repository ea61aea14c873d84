package stateview

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/test/statetest"
)

func TestCertificateExpiresWithItsChain(t *testing.T) {
	end := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	leaf := &x509.Certificate{Issuer: pkix.Name{CommonName: "CA"}, SerialNumber: big.NewInt(255), NotAfter: end.Add(time.Hour)}
	var got api.Certificate
	SetCertificateDetails(&got, certfile.Summary{Leaf: leaf, NotAfter: end})
	wantEqual(t, "certificate", got, api.Certificate{Issuer: "CA", Serial: "ff", NotAfter: &end})
}

func TestCertificateHasTheFailuresOfAnAccountThatIsNotRegistered(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.ACME = fsm.ACMESettings{Hosts: []string{"a.example"}, AcceptTerms: true}
	initial := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	for accountURL, want := range map[string]int{"": 3, "https://ca.test/account": 0} {
		account := fsm.ACMERecord{AccountURL: accountURL, Failures: 3, Error: "refused", FailingSince: 1000, RetryAt: 2000}
		s := statetest.MustApply(t, initial, account.WriteCommand(""))
		got := CertificatesOf(s, time.Now(), func(fsm.ACMERecord) certfile.Summary { return certfile.Summary{} })[0]
		wantEqual(t, "failures", got.Failures, want)
		if want == 0 {
			wantEqual(t, "state", got.State, api.CertificatePending)
			continue
		}
		wantEqual(t, "state", got.State, api.CertificateFailing)
		wantEqual(t, "error", got.Error, "account registration failed: refused")
		wantEqual(t, "failing since", got.FailingSince, OptionalTime(1000))
		wantEqual(t, "retry", got.RetryAt, OptionalTime(2000))
	}
}
