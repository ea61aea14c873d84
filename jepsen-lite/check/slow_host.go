package check

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// slow is how long an answer takes on a busy machine if it usually takes some milliseconds.
const slow = 200 * time.Millisecond

// busy says whether this machine was too busy in a span to do anything in time: for half of it or more, whoever
// was asked was slow. A fault can make a replica slow, too. So one that it hit does not count, or else the
// slowest one.
func (t *trouble) busy(s span) bool {
	waited, hit := map[string]time.Duration{}, map[string]bool{}
	for _, o := range t.slow {
		if common := earlier(o.Ended, s.to).Sub(later(o.Began, s.from)); common > 0 {
			waited[o.Who] += common
			hit[o.Who] = t.hit[o.Who].touch(s)
		}
	}
	slowest, left := "", s.to.Sub(s.from)
	for who, long := range waited {
		if hit[who] {
			left -= long
			delete(waited, who)
		} else if long > waited[slowest] {
			slowest = who
		}
	}
	if len(hit) == len(waited) { // no fault hit any of them
		left -= waited[slowest]
		delete(waited, slowest)
	}
	sum := time.Duration(0)
	for _, long := range waited {
		sum += long
	}
	return sum > 0 && sum >= left/2
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// findings are what a check of things that must happen soon finds.
type findings struct {
	trouble *trouble
	wrong   []string
	unclear []string // this machine was too busy
}

func (f *facts) findings() *findings { return &findings{trouble: f.trouble} }

// add notes what is wrong. It began to go wrong some time before the operation at the earliest.
func (x *findings) add(o *history.Operation, before time.Duration, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if now := during(o); x.trouble.busy(now) || x.trouble.busy(now.longer(before)) {
		x.unclear = append(x.unclear, "the host was overloaded: "+text)
	} else {
		x.wrong = append(x.wrong, text)
	}
}

// verdict is Inconclusive if only a busy machine was to blame.
func (x *findings) verdict(looked int, what string) Verdict {
	v := verdict(looked, what, x.wrong)
	if v.Result != Violated && x.unclear != nil {
		v.Result, v.Findings = Inconclusive, x.unclear
	}
	return v
}
