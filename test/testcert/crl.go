package testcert

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"time"
)

// CRL returns a PEM-encoded revocation list, signed by ca, that expires at the given time and was
// published two hours before that.
func (ca Certificate) CRL(end time.Time, revoked ...*big.Int) []byte {
	template := &x509.RevocationList{Number: big.NewInt(end.Unix()), ThisUpdate: end.Add(-2 * time.Hour), NextUpdate: end}
	for _, serial := range revoked {
		template.RevokedCertificateEntries = append(template.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: serial, RevocationTime: template.ThisUpdate})
	}
	der, err := x509.CreateRevocationList(rand.Reader, template, ca.TLS.Leaf, ca.TLS.PrivateKey.(crypto.Signer))
	if err != nil {
		panic(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
}

// Serial returns the certificate's serial number.
func (c Certificate) Serial() *big.Int { return c.TLS.Leaf.SerialNumber }
