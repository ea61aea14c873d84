package compare

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// Options configures a comparison.
type Options struct {
	Old, New Proxy
	Headers  []string      // lines of the form NAME: VALUE; at least one
	Interval time.Duration // minimum time between two requests to a proxy
	Timeout  time.Duration
	TLS      *tls.Config
	Progress func(done int)

	// Removed lists the path prefixes that `quorate migrate` leaves out on purpose.
	Removed []string

	// Rules returns the rules of the new proxy that apply to a request. It can be nil.
	Rules func(r Request, client netip.Addr) []Rule
}

// maxFailures is the number of requests after which a proxy that accepts connections, but has never
// responded, counts as unreachable. Later failures are differences.
const maxFailures = 5

// Run sends each request to both proxies, and repeats it if the responses differ. If a proxy
// becomes unreachable, it returns an error and the report of the requests up to that point.
func Run(ctx context.Context, o Options, requests []Request) (*Report, error) {
	var last time.Time
	var failures [2]int
	var responded [2]bool
	proxies := [2]Proxy{o.Old, o.New}
	sendToBoth := func(r Request) (got [2]response, _ error) {
		syncutil.Sleep(ctx, o.Interval-time.Since(last))
		last = time.Now()
		var wg sync.WaitGroup
		for i, p := range proxies {
			wg.Go(func() { got[i] = o.send(ctx, p, r) })
		}
		if wg.Wait(); ctx.Err() != nil {
			return got, ctx.Err()
		}
		for i, res := range got {
			if res.err == nil {
				responded[i] = true
				continue
			}
			failures[i]++
			neverResponds := !responded[i] && failures[i] >= min(maxFailures, len(requests))
			if !res.client.IsValid() || neverResponds {
				return got, unreachable(proxies[i], res.err)
			}
		}
		return got, nil
	}
	report := &Report{Groups: []*Group{}, index: map[string]*Group{}}
	defer report.sort()
	for done, r := range requests {
		report.Requests, report.Remaining = done, len(requests)-done
		o.Progress(done)
		got, err := sendToBoth(r)
		if err != nil {
			return report, err
		}
		if got[0].err != nil && got[1].err != nil {
			report.Failed++
			report.Failure = textfmt.Plain(fmt.Sprintf("%s%s: %v", r.Host, r.Target, got[1].err))
		} else if status := got[0].status; status >= 502 && status <= 504 && got[1].status == status { // the worker is down
			report.Failed++
			report.Failure = textfmt.Plain(fmt.Sprintf("%s%s: status %d", r.Host, r.Target, status))
		}
		found := o.differences(r, got[0], got[1])
		if found == nil {
			continue
		}
		if o.isIntended(r, got) {
			report.Intended++
			continue
		}
		found, err = o.confirm(r, got, found, sendToBoth)
		if err != nil {
			return report, err
		}
		if len(found) == 0 {
			report.Varying++
			continue
		}
		var rules []Rule
		if o.Rules != nil {
			rules = o.Rules(r, got[1].client)
		}
		report.add(r, found, rules, errors.Join(got[0].err, got[1].err))
	}
	report.Requests, report.Remaining = len(requests), 0
	return report, nil
}

func unreachable(p Proxy, cause error) error {
	err := fmt.Errorf("%s does not respond: %s", p, textfmt.Plain(cause.Error()))
	if _, ok := errors.AsType[*tls.CertificateVerificationError](cause); ok {
		return textfmt.WithHint(err, "Specify the certificate's name with --host or its CA with --ca-file, or use --no-verify.")
	}
	return err
}
