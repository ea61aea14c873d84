//go:build e2e

package e2e

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
)

// The status reports an ACME listener that has neither hosts nor files, and a file that cannot be
// reloaded.
func TestStatusReportsUnusableTLSListeners(t *testing.T) {
	t.Parallel()
	cert, key := e2ekit.WriteCertificate(t, "shop.example")
	empty, withFiles := e2ekit.FreeAddress(t), e2ekit.FreeAddress(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{
		"traffic.listeners[1].address=" + empty, "traffic.listeners[1].tls.acme=true",
		"traffic.listeners[2].address=" + withFiles, "traffic.listeners[2].tls.acme=true",
		"traffic.listeners[2].tls.cert_file=" + cert, "traffic.listeners[2].tls.key_file=" + key,
	}})
	c.Set = append(c.Set, "acme.key_file="+c.Secret)
	c.ExpectedError = "certificate not reloaded"
	c.StartAll()
	awaitProblem := func(code, detail string, want int) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, code, func() error {
			problems, found := c.Status(0).Problems, 0
			for _, p := range problems {
				if p.Code == code && strings.Contains(p.Detail, detail) {
					found++
				}
			}
			if found != want {
				return errors.New("problems: " + localcluster.Problems(problems))
			}
			return nil
		})
	}
	awaitProblem(problem.ACMENoCertificate, empty, 1)
	awaitProblem(problem.ACMENoCertificate, "", 1)

	original, err := os.ReadFile(cert)
	c.Must(err)
	c.Must(os.WriteFile(cert, nil, 0o600))
	awaitProblem(problem.TLSFileUnusable, cert, 1)
	c.Must(os.WriteFile(cert, original, 0o600))
	awaitProblem(problem.TLSFileUnusable, "", 0)
}
