package listenertls

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/filewatch"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
)

// keyPair is a certificate chain and its private key.
type keyPair struct {
	filewatch.Files
	source config.Certificate
	cert   tls.Certificate
	former []formerCertificate // newest first
}

// A formerCertificate is an earlier content of a file. It still serves the names that its successors lack.
type formerCertificate struct {
	cert     *tls.Certificate
	file     string
	replaced time.Time
}

// load reads the key pair and reports whether the certificate has changed.
func (p *keyPair) load() (changed bool, err error) {
	cert, err := p.source.Files().Load()
	if err != nil {
		return false, err
	}
	changed = !slices.EqualFunc(cert.Certificate, p.cert.Certificate, bytes.Equal)
	if changed && p.cert.Leaf != nil {
		if err := checkSuccessor(p.source.CertFile, &p.cert, &cert); err != nil {
			return false, err
		}
		p.retire(&cert)
	}
	p.cert = cert
	return changed, nil
}

// retire adds the current certificate to the former ones, and keeps those that are valid and have a name
// that the newer ones lack.
func (p *keyPair) retire(next *tls.Certificate) {
	now := time.Now()
	p.former = slices.Insert(p.former, 0, formerCertificate{new(p.cert), p.source.CertFile, now})
	newer := certificateIndex{}
	newer.add(*next)
	p.former = slices.DeleteFunc(p.former, func(f formerCertificate) bool {
		if len(newer.missingNames(f.cert)) == 0 || certfile.Summarize(f.cert).CheckValid(now) != nil {
			return true
		}
		newer.add(*f.cert)
		return false
	})
}

// checkSuccessor returns an error if peers accept the dates of the current certificate, but not those of
// the next one. Either can be nil. Time can change the result, so the error is temporary.
func checkSuccessor(file string, current, next *tls.Certificate) error {
	now := time.Now()
	if current == nil || next == nil || certfile.Summarize(current).CheckValid(now) != nil {
		return nil
	}
	if err := certfile.Summarize(next).CheckValid(now); err != nil {
		return filewatch.TemporaryError{Err: fmt.Errorf("%s: the certificate %w", file, err)}
	}
	return nil
}
