package deploymatrix

import (
	"flag"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

var (
	seed    = flag.Uint64("seed", 1, "the seed of the workers, the clients and the sample")
	samples = flag.Int("samples", 1, "the number of sets of conditions for each method and version; 48 are all")
	only    = flag.String("only", "", "run only the scenarios whose name matches this regular expression")
)

// detectionDelay is how long a fault takes to reach the command: the health check, the reports of the
// replicas, the judgement and the command's poll each take up to a second.
const detectionDelay = 4 * time.Second

func TestBadReleasesAreContainedAndGoodOnesComplete(t *testing.T) {
	testenv.SkipIfShort(t)
	runMatrix(t, *samples)
}

// runMatrix runs each method and version under the given number of sets of conditions.
func runMatrix(t *testing.T, count int) {
	selected, sample := regexp.MustCompile(*only), rand.New(rand.NewPCG(*seed, 0))
	var all results
	t.Run("scenarios", func(t *testing.T) {
		for _, m := range []method{rolling, canary, blueGreen} {
			for _, v := range versions {
				if v.breaksOther && m != rolling {
					continue // a rollout does not control the traffic of other applications
				}
				list := allConditions()
				sample.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
				for _, c := range list[:min(count, len(list))] {
					if s := (scenario{m, v, c}); selected.MatchString(s.String()) {
						t.Run(s.String(), func(t *testing.T) { runScenario(t, s, &all) })
					}
				}
			}
		}
	})
	all.report(t)
}

func runScenario(t *testing.T, s scenario, all *results) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		name := fnv.New64()
		name.Write([]byte(s.String()))
		for _, o := range newWorld(s, *seed^name.Sum64(), t.TempDir()).runReleases(t.Context()) {
			all.add(s, o)
			if fault := o.check(s); fault != "" {
				t.Errorf("release %d: %s\nresult: %v\n%s", o.number, fault, o.err, strings.Join(o.log, "\n"))
			}
		}
	})
}

// check returns the expectation that o does not meet, or "". A false rollback is counted instead.
func (o *outcome) check(s scenario) string {
	hasShownBy := func(moment time.Time) bool {
		return !o.faultShown.IsZero() && moment.Sub(o.faultShown) > detectionDelay
	}
	switch {
	case o.requests == 0:
		return "there were no requests"
	case o.harmedSessions > 0:
		return fmt.Sprintf("%d requests failed or lost their session on a good version", o.harmedSessions)
	case o.obsolete > 0:
		return fmt.Sprintf("%d visitors got a version that had lost", o.obsolete)
	case !o.isBad && o.failed > 0:
		return fmt.Sprintf("%d requests failed", o.failed)
	case o.isBad && o.faultShown.IsZero():
		return "the fault has never shown"
	case o.isBad && o.err == nil:
		return "the command succeeded, although the fault showed at " + o.faultShown.UTC().Format(time.TimeOnly)
	case o.isBad && isTimeout(o.err) && !s.mayTimeOut(o.err):
		return "the harm was never detected, and only a time limit ended the release"
	case hasShownBy(o.lastUpdate):
		return "a further worker was updated after the fault showed at " + o.faultShown.UTC().Format(time.TimeOnly)
	}
	return ""
}

// isTimeout reports whether a release has ended because of a deadline, or because a doubt or a wait lasted too long.
func isTimeout(err error) bool {
	return slices.ContainsFunc([]string{"the deadline has passed", "there is no evidence", "not ready"}, func(text string) bool {
		return strings.Contains(err.Error(), text)
	})
}

// mayTimeOut reports whether the manual lets the bad version of s last until a time limit, with this error.
func (s scenario) mayTimeOut(err error) bool {
	switch v := s.version; {
	case v.neverStarts:
		return true
	case s.method == rolling && v.lifetime > 0 && !v.restarts: // a roll waits for a lost worker to return
		return strings.Contains(err.Error(), "does not work")
	case s.method == blueGreen && s.rate == 1 && v.lifetime > 0 && !v.restarts: // it can die during the baseline, before it gets traffic
		return strings.Contains(err.Error(), "the deadline has passed while no worker of")
	case s.method == blueGreen && s.rate == 1 && v.faulty > 0 && v.faulty < 1: // the baseline has only 50 requests
		return strings.Contains(err.Error(), "the error rate is")
	}
	return false
}

// results collects the figures of all scenarios.
type results struct {
	mu             sync.Mutex
	goodReleases   int
	falseRollbacks []string
	worstFailed    map[string]int // by version, method and rate
}

func (r *results) add(s scenario, o *outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o.isBad {
		if r.worstFailed == nil {
			r.worstFailed = map[string]int{}
		}
		key := fmt.Sprintf("%s, %s at %g/s", o.name, s.method, s.rate)
		r.worstFailed[key] = max(r.worstFailed[key], o.failed)
		return
	}
	r.goodReleases++
	if o.err != nil {
		r.falseRollbacks = append(r.falseRollbacks, fmt.Sprintf("%s, release %d: %v", s, o.number, o.err))
	}
}

func (r *results) report(t *testing.T) {
	for _, key := range slices.Sorted(maps.Keys(r.worstFailed)) {
		t.Logf("figure: %s: at most %d failed requests", key, r.worstFailed[key])
	}
	t.Logf("figure: %d of %d good releases were stopped or rolled back\n%s", len(r.falseRollbacks), r.goodReleases, strings.Join(r.falseRollbacks, "\n"))
	if len(r.falseRollbacks) > (r.goodReleases+99)/100 {
		t.Error("more than 1 in 100 good releases were stopped or rolled back")
	}
}
