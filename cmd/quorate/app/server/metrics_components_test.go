package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/status/statusmetrics"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/metrictest"
	"github.com/quorate/quorate/test/testcert"
)

func TestACMECertificatesAreExportedByHost(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.changeSettings(func(s *fsm.Settings) {
			s.ACME = fsm.ACMESettings{Hosts: []string{"a.test", "b.test"}, AcceptTerms: true}
		})
		cert := testcert.NewBetween(time.Now(), time.Now().Add(48*time.Hour), "a.test")
		f.commit(fsm.FromSystem, fsm.ACMERecord{Host: "a.test", Chain: string(cert.CertPEM()), Failures: 2}.WriteCommand(""))
		wantEqual(t, "series", metrictest.Series(t, acmeMetrics{f.Server}.Collect), []string{
			fmt.Sprint("quorate_acme_certificate_expiry_timestamp_seconds a.test ", cert.TLS.Leaf.NotAfter.Unix()),
			"quorate_acme_certificate_lifetime_seconds a.test 172800",
			"quorate_acme_consecutive_failures a.test 2",
			"quorate_acme_consecutive_failures b.test 0",
			"quorate_acme_orders_total 0",
		})
	})
}

func TestACMECertificateIsAProblemOnlyIfItsRenewalFails(t *testing.T) {
	const day = 24 * time.Hour
	for _, lifetime := range []time.Duration{6 * day, 47 * day, 200 * day} {
		for failures, want := range [][]string{nil, {problem.ACMERenewalFailing}} {
			withLeader(t, func(t *testing.T, f *fixture) {
				f.changeSettings(func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{"a.test"}, AcceptTerms: true} })
				end := time.Now().Add(lifetime / 3)
				cert := testcert.NewBetween(end.Add(-lifetime), end, "a.test")
				f.commit(fsm.FromSystem, fsm.ACMERecord{Host: "a.test", Chain: string(cert.CertPEM()), Failures: failures}.WriteCommand(""))
				status, _ := f.statusAndState()
				var codes []string
				for _, p := range status.Problems {
					if p.Alias == "a.test" || p.Code == problem.CertificateExpires {
						codes = append(codes, p.Code)
					}
				}
				wantEqual(t, fmt.Sprint("problems with a lifetime of ", lifetime), codes, want)
			})
		}
	}
}

func (f *fixture) addOutage(path fsm.Path) {
	f.t.Helper()
	f.commit(fsm.FromOperator, fsm.Command{Op: fsm.OpOutage, Context: path, Aliases: []string{"a.test"}, Config: &fsm.NodeConfig{}, Load: int(fsm.Enabled)})
}

func TestOutageOfTheStatusIsExported(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addOutage("/gone")
		var names []string
		for _, series := range metrictest.Series(t, statusmetrics.Collector(f.statusAndState).Collect) {
			if strings.Contains(series, " /gone ") {
				names = append(names, strings.Fields(series)[0])
			}
		}
		wantEqual(t, "metrics", slices.Compact(names), []string{"quorate_application_outage", "quorate_application_problems", "quorate_context_outage"})
	})
}
