package mcmp

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// maxSources limits the number of entries in a sourceLimiter or logThrottle.
const maxSources = 8192

// sourceLimiter enforces mcmp.rate for each source address by delaying messages. If more than
// maxSources are active, the additional sources share one token bucket.
type sourceLimiter struct {
	rate  rate.Limit
	burst int

	mu      sync.Mutex
	sources map[netip.Addr]*rate.Limiter // guarded by mu
	swept   time.Time                    // when full buckets, which are equivalent to new ones, were last deleted; guarded by mu
	others  *rate.Limiter
}

func newSourceLimiter(perSecond float64, burst int) *sourceLimiter {
	r := rate.Limit(perSecond)
	if perSecond < 0 {
		r = rate.Inf
	}
	return &sourceLimiter{rate: r, burst: burst, sources: map[netip.Addr]*rate.Limiter{}, others: rate.NewLimiter(r, burst)}
}

// wait blocks until a message from source is allowed. It returns an error immediately if that would
// be after ctx's deadline.
func (l *sourceLimiter) wait(ctx context.Context, source netip.Addr) error {
	return l.forSource(source).Wait(ctx)
}

func (l *sourceLimiter) forSource(source netip.Addr) *rate.Limiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.sources[source]; r != nil {
		return r
	}
	if len(l.sources) >= maxSources || time.Since(l.swept) >= time.Minute {
		l.swept = time.Now()
		maps.DeleteFunc(l.sources, func(_ netip.Addr, r *rate.Limiter) bool { return r.Tokens() >= float64(l.burst) })
	}
	if len(l.sources) >= maxSources {
		return l.others
	}
	r := rate.NewLimiter(l.rate, l.burst)
	l.sources[source] = r
	return r
}

// A logThrottle allows one log message per key and period.
// When it is full, it suppresses the messages for new keys.
type logThrottle struct {
	period time.Duration

	mu    sync.Mutex
	seen  map[string]time.Time // guarded by mu
	swept time.Time            // when expired keys were last deleted; guarded by mu
}

func newLogThrottle(period time.Duration) *logThrottle {
	return &logThrottle{period: period, seen: map[string]time.Time{}}
}

func (o *logThrottle) shouldLog(key string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	old := func(t time.Time) bool { return now.Sub(t) >= o.period }
	if t, ok := o.seen[key]; ok && !old(t) {
		return false
	}
	if now.Sub(o.swept) >= time.Second { // a sweep visits every key, so limit its frequency
		o.swept = now
		maps.DeleteFunc(o.seen, func(_ string, t time.Time) bool { return old(t) })
	}
	if len(o.seen) >= maxSources {
		return false
	}
	o.seen[key] = now
	return true
}
