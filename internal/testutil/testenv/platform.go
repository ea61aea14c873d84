package testenv

import (
	"runtime"
	"testing"
)

// SkipOnWindows skips the test on Windows. The argument names the feature that Windows lacks.
func SkipOnWindows(t testing.TB, feature string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no " + feature)
	}
}

// SkipUnlessLinux skips the test on other platforms. The argument names the feature that they lack.
func SkipUnlessLinux(t testing.TB, feature string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has " + feature)
	}
}
