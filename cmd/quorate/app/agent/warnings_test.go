package agent

import (
	"testing"
	"time"
)

func TestWarningIsRepeatedAfterTenMinutes(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		a := f.connect()
		a.warn("a", "first problem")
		f.pass(10 * time.Minute)
		a.warn("a", "first problem")
		a.warn("b", "second problem")
		f.pass(time.Second)
		a.warn("a", "first problem")
		a.warn("b", "second problem")
		f.wantLog("first problem", "0s 10m1s")
		f.wantLog("second problem", "10m0s")
	})
}

func TestResolvedProblemIsLoggedAgain(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		a := f.connect()
		a.warn("a", "problem")
		if a.resolve("b") || !a.resolve("a") || a.resolve("a") {
			f.Error("resolve must report a logged problem exactly once")
		}
		a.warn("a", "problem")
		f.wantLog("problem", "0s 0s")
	})
}
