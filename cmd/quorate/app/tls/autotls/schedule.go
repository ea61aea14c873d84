package autotls

import (
	"crypto/x509"
	"math/rand/v2"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
)

const (
	minBackoff           = 5 * time.Second
	maxBackoff           = time.Hour
	maxValidationBackoff = 24 * time.Hour

	// The interval between requests for renewal information, and the bounds on the CA's Retry-After.
	defaultCheckInterval = 6 * time.Hour
	minCheckInterval     = time.Minute
	maxCheckInterval     = 24 * time.Hour
)

// backoff returns the wait after the given number of consecutive failures: 5s, 20s, 80s and so on
// up to the limit, plus up to 25% jitter.
func backoff(failures int, limit time.Duration) time.Duration {
	wait := min(minBackoff<<(2*min(failures-1, 8)), limit)
	return wait + rand.N(wait/4)
}

// validationBackoffLimit returns the longest wait after a failed validation. It grows to a day,
// because Let's Encrypt eventually pauses a name that fails more than once a day. It shrinks again
// as the current certificate, which can be nil, approaches its expiry.
func validationBackoffLimit(failingSince time.Time, leaf *x509.Certificate, now time.Time) time.Duration {
	limit := min(now.Sub(failingSince)/4, maxValidationBackoff)
	if leaf != nil && now.Before(leaf.NotAfter) {
		limit = min(limit, leaf.NotAfter.Sub(now)/4)
	}
	return max(limit, maxBackoff)
}

// scheduleFirstRenewal sets the times for a certificate that has just been issued. They are never
// immediate, so wrong renewal information or a wrong clock cannot cause a stream of orders.
func scheduleFirstRenewal(r *fsm.ACMERecord, leaf *x509.Certificate, now time.Time) {
	r.CheckAt = now.Add(min(leaf.NotAfter.Sub(now)/4, time.Hour)).UnixMilli()
	r.RenewAt = max(afterSixths(leaf, 4), r.CheckAt)
}

// applyRenewalInfo moves the renewal time into the CA's suggested window, if there is one, and
// schedules the next check. To leave time for retries, it avoids the last third of the certificate's
// lifetime if the window allows that, and the last sixth in any case.
func applyRenewalInfo(r *fsm.ACMERecord, leaf *x509.Certificate, info acme.RenewalInfo, now time.Time) {
	interval := defaultCheckInterval
	if info.RetryAfter != nil {
		interval = min(max(info.RetryAfter.Sub(now), minCheckInterval), maxCheckInterval)
	}
	r.CheckAt = now.Add(interval).UnixMilli()
	if !info.HasWindow() {
		return
	}
	start := info.SuggestedWindow.Start.UnixMilli()
	latest := afterSixths(leaf, 4)
	if start >= latest {
		latest = afterSixths(leaf, 5)
	}
	end := min(info.SuggestedWindow.End.UnixMilli(), latest)
	if start = min(start, end); r.RenewAt < start || r.RenewAt >= end {
		r.RenewAt = start + rand.Int64N(end-start+1)
	}
}

// afterSixths returns the time, in Unix ms, at which n sixths of a certificate's lifetime have passed.
func afterSixths(leaf *x509.Certificate, n int64) int64 {
	start := leaf.NotBefore.UnixMilli()
	return start + (leaf.NotAfter.UnixMilli()-start)/6*n
}
