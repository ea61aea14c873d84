//go:build linux

package main

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/testutil/testcert"
)

// certificate is the localhost certificate that all proxies use.
type certificate struct {
	cert, key, both string // paths of PEM files
	der             []byte
}

func newCertificate(dir string) (certificate, error) {
	made := testcert.New("localhost")
	c := certificate{cert: filepath.Join(dir, "cert.pem"), key: filepath.Join(dir, "key.pem"), both: filepath.Join(dir, "both.pem"), der: made.TLS.Leaf.Raw}
	for name, text := range map[string][]byte{c.cert: made.CertPEM(), c.key: made.KeyPEM(), c.both: slices.Concat(made.CertPEM(), made.KeyPEM())} {
		// The proxies run as another user and must be able to read the key, which exists only for
		// this run.
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return c, err
		}
	}
	return c, nil
}
