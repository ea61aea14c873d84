package listenertls

import (
	"maps"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/test/testcert"
)

func TestCRLFileExpiresWithItsEarliestList(t *testing.T) {
	s, end := newCertFixture(t), time.Now().Add(time.Hour).Truncate(time.Second)
	var cas, lists []byte
	for _, later := range []time.Duration{time.Minute, 0, 2 * time.Minute} {
		ca := testcert.New("ca" + later.String())
		cas, lists = append(cas, ca.CertPEM()...), append(lists, ca.CRL(end.Add(later))...)
	}
	caFile, crlFile := filepath.Join(s.dir, "ca.pem"), filepath.Join(s.dir, "crl.pem")
	s.replaceFile(caFile, string(cas))
	s.replaceFile(crlFile, string(lists))
	s.trafficListener(s.trafficConfig(s.writeCert("a", "a.example"), "client_auth=require", "client_ca_file="+caFile, "client_crl_file="+crlFile), nil)

	// The lists stay in use if the file becomes invalid.
	s.replaceFile(crlFile, "damaged")
	s.Reload(false)
	s.wantLog("certificate not reloaded", 1)

	// A twentieth of their lifetime is 6 minutes.
	for left, want := range map[time.Duration]map[string]time.Time{7 * time.Minute: nil, 5 * time.Minute: {crlFile: end}} {
		if got := s.OverdueCRLs(end.Add(-left)); !maps.EqualFunc(got, want, time.Time.Equal) {
			t.Errorf("%v before the end: got %v, want %v", left, got, want)
		}
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(s.Certificates)
	families, err := registry.Gather()
	if err != nil || len(families) != 3 || families[2].Metric[0].GetGauge().GetValue() != float64(end.Unix()) {
		t.Errorf("the metrics are %v, %v", families, err)
	}
}

func TestCRLWithoutNextUpdateHasNoExpiry(t *testing.T) {
	c := New(nil)
	c.clientTrusts[clientca.Source{}] = &clientTrust{Trust: &clientca.Trust{CRLs: []*clientca.CRL{{File: "crl.pem"}}}}
	if got := c.crlsByFile(); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}
