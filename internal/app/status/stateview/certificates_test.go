package stateview

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/certfile"
)

func TestCertificateExpiresWithItsChain(t *testing.T) {
	end := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	leaf := &x509.Certificate{Issuer: pkix.Name{CommonName: "CA"}, SerialNumber: big.NewInt(255), NotAfter: end.Add(time.Hour)}
	var got admin.Certificate
	SetCertificateDetails(&got, certfile.Summary{Leaf: leaf, NotAfter: end})
	wantEqual(t, "certificate", got, admin.Certificate{Issuer: "CA", Serial: "ff", NotAfter: &end})
}
