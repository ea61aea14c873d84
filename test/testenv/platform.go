package testenv

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"syscall"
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

// SkipWithoutReset skips a test that must distinguish RST from FIN, which is unreliable under Wine.
func SkipWithoutReset(t testing.TB) {
	t.Helper()
	if IsWine() {
		t.Skip("Wine reports a reset that arrives before the read as EOF")
	}
}

// Symlink is like os.Symlink, but also fails under Wine, which reports success without creating the link.
func Symlink(target, name string) error {
	if IsWine() {
		return errors.ErrUnsupported
	}
	return os.Symlink(target, name)
}

// WithUnixErrors replaces this platform's messages for a missing file or directory with that of Unix.
func WithUnixErrors(text string) string {
	if runtime.GOOS != "windows" {
		return text
	}
	const missing = "no such file or directory"
	return strings.NewReplacer(syscall.ENOENT.Error(), missing, syscall.ENOTDIR.Error(), missing).Replace(text)
}
