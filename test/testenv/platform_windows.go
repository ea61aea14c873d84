package testenv

import (
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/windows"
)

// Chmod sets the ACL of a file. The current user gets full access, and Everyone gets the access that
// mode grants to the group or to others.
func Chmod(t testing.TB, name string, mode fs.FileMode) {
	t.Helper()
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		t.Fatal(err)
	}
	sddl := "D:P(A;OICI;FA;;;" + user.User.Sid.String() + ")"
	if mode&0o044 != 0 {
		sddl += "(A;OICI;FR;;;WD)"
	}
	if mode&0o022 != 0 {
		sddl += "(A;OICI;FW;;;WD)"
	}
	descriptor, err := windows.SecurityDescriptorFromString(sddl)
	if err != nil {
		t.Fatal(err)
	}
	acl, _, _ := descriptor.DACL()
	const parts = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
	if err := windows.SetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, parts, nil, nil, acl, nil); err != nil {
		t.Fatal(err)
	}
}

// Socket is the type with which package syscall identifies a socket.
type Socket = syscall.Handle

// Mkfifo skips the test.
func Mkfifo(t testing.TB, _ string) { SkipOnWindows(t, "named pipes in the file system") }

// CPUTime returns the CPU time that this process has used.
func CPUTime() time.Duration {
	var created, exited, kernel, user windows.Filetime
	_ = windows.GetProcessTimes(windows.CurrentProcess(), &created, &exited, &kernel, &user) // cannot fail for this process
	return time.Duration(kernel.Nanoseconds() + user.Nanoseconds() - 2*new(windows.Filetime).Nanoseconds())
}

// LimitOpenFiles skips the test.
func LimitOpenFiles(t testing.TB, _ int) (restore func()) {
	SkipOnWindows(t, "open file limit")
	return nil
}

// PeakMemory returns 0, because Windows does not report it for a process that has exited.
func PeakMemory(*os.ProcessState) int64 { return 0 }

// IsWine reports whether this process runs under Wine.
func IsWine() bool {
	return windows.NewLazySystemDLL("ntdll.dll").NewProc("wine_get_version").Find() == nil
}
