package clientca

import (
	"bytes"
	"crypto/x509"
	"errors"
	"time"
)

// certificates are those of a client whose handshake has succeeded.
type certificates struct {
	sent   []*x509.Certificate
	chains [][]*x509.Certificate // verified against t or an earlier Trust
}

// recheck returns an error if the client of an open connection has been revoked or has lost its CA.
// It updates c.chains if the client now relies on another CA certificate, such as a renewed one.
//
// Only a decision of the operator or the CA counts. Unlike in a handshake, a certificate or a CRL can
// therefore have expired, and a list or a part of a file can be missing.
func (t *Trust) recheck(c *certificates, now time.Time) error {
	err := t.findWithdrawal(c.chains, now)
	if err == nil {
		return nil
	}
	if chains := t.buildChains(c.sent, now); len(chains) > 0 {
		c.chains = chains
		err = t.findWithdrawal(chains, now)
	}
	if t.IncompleteFile != "" && errors.Is(err, ErrUntrusted) {
		return nil
	}
	return err
}

// findWithdrawal is like Check, but accepts a chain whose revocation status is unknown.
func (t *Trust) findWithdrawal(chains [][]*x509.Certificate, now time.Time) (err error) {
	for _, chain := range chains {
		err = t.checkChain(chain, now)
		if err == nil || errors.Is(err, ErrUnusableCRL) {
			return nil
		}
	}
	return err
}

// buildChains returns the chains from a client's certificate to the current CAs. It verifies an
// expired certificate as of its last valid moment.
func (t *Trust) buildChains(sent []*x509.Certificate, now time.Time) [][]*x509.Certificate {
	options := x509.VerifyOptions{Roots: t.Pool, Intermediates: x509.NewCertPool(), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, c := range sent[1:] {
		options.Intermediates.AddCert(c)
	}
	if end := sent[0].NotAfter; end.Before(now) {
		options.CurrentTime = end
	}
	chains, _ := sent[0].Verify(options) // the caller already has a more specific error
	return chains
}

// endsBeforeBlock reports whether a file is empty, or ends within the marker that starts a PEM block.
// certfile.DecodePEM notices neither.
func endsBeforeBlock(data []byte) bool {
	lastLine := data[bytes.LastIndexByte(data, '\n')+1:]
	return len(data) == 0 || (len(lastLine) > 0 && bytes.HasPrefix([]byte("-----BEGIN "), lastLine))
}
