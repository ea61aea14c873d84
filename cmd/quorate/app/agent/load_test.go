package agent

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"
)

func TestSmoothingHalvesTheWeightOfEarlierSamples(t *testing.T) {
	average := 0.0
	for _, c := range [][2]float64{{100, 100}, {20, 60}, {20, 40}, {100, 70}} {
		if average = smooth(average, c[0]); average != c[1] {
			t.Errorf("after the sample %v: %v, want %v", c[0], average, c[1])
		}
	}
}

// wantLoads starts the load meter, and checks the load factor after each of its samples.
func (f *fixture) wantLoads(ready bool, child *process, want ...int32) {
	f.Helper()
	a := f.connect()
	a.ready.Store(ready)
	a.startLoadMeter(f.Context(), child, &f.tasks)
	f.pass(time.Second)
	got := []int32{a.load.Load()}
	for len(got) < len(want) {
		f.pass(f.cfg.StatusInterval)
		got = append(got, a.load.Load())
	}
	if !slices.Equal(got, want) {
		f.Errorf("got the load factors %v, want %v", got, want)
	}
}

func TestFixedLoadFactorNeverChanges(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		f.cfg.Load = "0"
		f.wantLoads(true, nil, 0, 0)
		f.app.wantReceived("")
	})
}

func TestLoadPageIsSmoothedAndSurvivesFailures(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		f.cfg.Load = "/load"
		f.app.script("/load", reply("81\n"), reply("41"), reply("busy"), replyWith(500, "1"), reply("10.5"))
		f.wantLoads(true, nil, 81, 61, 61, 61, 36)
		f.wantLog("it stays unchanged; check --load", "20s")
	})
}

func TestLoadPageIsIgnoredUntilTheApplicationIsReady(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		f.cfg.Load = "/load"
		f.app.script("/load", reply("10"), disconnect)
		f.wantLoads(false, nil, 100, 100)
		f.wantNoWarning()
	})
}

func TestCanceledSampleGetsNoWarning(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		f.cfg.Load = "/load"
		f.app.always("/load", hang)
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		a := f.connect()
		a.ready.Store(true)
		a.startLoadMeter(ctx, nil, &f.tasks)
		f.tasks.Wait()
		f.wantNoWarning()
	})
}

func TestLoadPageMustHoldANumberFrom1To100(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		f.cfg.Load = "/load"
		a := f.connect()
		for page, want := range map[string]float64{"1": 1, " 100\n": 100, "0.99": 0, "100.01": 0, "NaN": 0, "": 0} {
			f.app.script("/load", reply(page))
			got, err := a.readLoadPage(f.Context())
			if got != want || (err != nil) != (want == 0) {
				f.Errorf("%q: got %v and %v, want %v", page, got, err, want)
			}
		}
	})
}

func TestLoadFromCPUIsTheIdleShareInStepsOfFive(t *testing.T) {
	const failure = -1
	for _, c := range []struct {
		name     string
		seconds  []float64 // the CPU time at each sample; two CPUs offer 20 s between two samples
		want     []int32
		warnedAt string
	}{
		{"varying", []float64{50, 65, 72, 81.4}, []int32{100, 25, 45, 50}, ""},
		{"saturated", []float64{0, 30}, []int32{100, 1}, ""},
		{"a process has exited", []float64{50, 10}, []int32{100, 100}, ""},
		{"unreadable", []float64{0, failure, 10}, []int32{100, 100, 75}, "10s"},
	} {
		runCase(t, c.name, 0, func(f *fixture) {
			f.cfg.Load = LoadFromCPU
			child := f.newCommand()
			child.cpuTime = func() (time.Duration, error) {
				seconds := c.seconds[time.Since(f.began)/f.cfg.StatusInterval]
				if seconds == failure {
					return 0, errors.New("no such process")
				}
				return time.Duration(seconds * float64(time.Second)), nil
			}
			f.wantLoads(true, child.process, c.want...)
			f.wantLog("check --load", c.warnedAt)
		})
	}
}
