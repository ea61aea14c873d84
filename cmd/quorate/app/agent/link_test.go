package agent

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/dnstest"
)

func TestLinkClassifiesTheResponseToPing(t *testing.T) {
	setting := func(length int) string { return "mcmp." + strings.Repeat("x", length-5) }
	for _, c := range []struct {
		name     string
		response http.HandlerFunc
		want     error
	}{
		{"replica", nil, nil},
		{"web page", reply("<html>"), errNotMCMP},
		{"MCMP error", noLeader, rejection("no leader")},
		{"denial", replyWith(403, "see mcmp.allowed_cidrs\n"), denial("see mcmp.allowed_cidrs")},
		{"longest denial", replyWith(403, setting(199)), denial(setting(199))},
		{"long page", replyWith(403, setting(200)), errNotMCMP},
		{"other server's denial", replyWith(403, "forbidden"), errNotMCMP},
		{"other status", replyWith(404, "mcmp.example"), errNotMCMP},
	} {
		runCase(t, c.name, 1, func(f *fixture) {
			f.replicas[0].script("PING", c.response)
			l, err := dialLink(f.Context(), &f.cfg, f.cfg.Replicas[0])
			if !errors.Is(err, c.want) || (l != nil) != (c.want == nil) {
				f.Errorf("got the link %v and the error %v, want the error %v", l, err, c.want)
			}
		})
	}
}

func TestMessageTimesOutAfterFourSeconds(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.replicas[0].script("PING", hang)
		_, err := dialLink(f.Context(), &f.cfg, f.cfg.Replicas[0])
		if took := time.Since(f.began); err == nil || took != 4*time.Second {
			f.Errorf("got %v after %s", err, took)
		}
	})
}

func TestTokenPrecedesTheTargetWithoutEncoding(t *testing.T) {
	for token, want := range map[string]string{"": "/*", "secret+%41": "/secret+%41/*"} {
		withFixture(t, 1, func(f *fixture) {
			f.cfg.Credentials = func() (string, *tls.Config, error) { return token, nil, nil }
			f.register().sendLast(f.Context(), "REMOVE-APP", "/*", url.Values{})
			if got := f.eventsNamed("REMOVE-APP"); len(got) != 1 || got[0].target != want {
				f.Errorf("got %+v, want the target %s", got, want)
			}
		})
	}
}

func TestCredentialsAreReadAgainAndNeverLogged(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		attempts := 0
		f.cfg.Credentials = func() (string, *tls.Config, error) {
			attempts++
			if attempts == 2 {
				return "", nil, errors.New("the file is being replaced")
			}
			return fmt.Sprint("secret", attempts), nil, nil
		}
		f.replicas[0].script("PING", disconnect)
		f.connect()
		f.pass(time.Minute)
		f.wantTimes("PING", "0s 4s")
		if pings := f.eventsNamed("PING"); len(pings) == 2 && pings[1].target != "/secret3/" {
			f.Errorf("the second PING went to %s", pings[1].target)
		}
		f.wantLog("cannot reach a replica", "0s")
		f.wantLog("secret", "")
	})
}

func TestAdviceNamesTheFlagToCheck(t *testing.T) {
	for flag, err := range map[string]error{
		"--token-file":       denial("see mcmp.tokens_file"),
		"mcmp.allowed_cidrs": denial("see mcmp.allowed_cidrs"),
		"--ca-file":          fmt.Errorf("dial: %w", &tls.CertificateVerificationError{Err: errors.New("unknown authority")}),
		"--cert-file":        errors.New("remote error: tls: certificate required"),
		"mcmp.listeners":     errNotMCMP,
	} {
		if got := adviceFor(err); !strings.Contains(got, flag) {
			t.Errorf("%v: got %q, want advice on %s", err, got, flag)
		}
	}
}

func TestReplicaIsReachedWhileDNSFails(t *testing.T) {
	var log strings.Builder
	c := Config{Log: slog.New(slog.NewTextHandler(&log, nil))}
	dnstest.CheckOutage(t, func(address string) error {
		conn, err := c.dialReplica(t.Context(), "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if strings.Count(log.String(), "DNS lookup failed") != 1 {
		t.Errorf("the log should report one failure:\n%s", &log)
	}
}
