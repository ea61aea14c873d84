package hostenv

import (
	"context"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"

	"github.com/quorate/quorate/internal/fsutil"
)

// currentService is nil unless the service control manager has started this process.
var currentService *service

// RunMain calls the main function of the process and returns its exit code. In a service, a request
// to stop cancels the context.
func RunMain(main func(context.Context) int) int {
	if !strings.EqualFold(parentProgram(), "services.exe") {
		defer enableEscapeSequences(os.Stdout)()
		defer enableEscapeSequences(os.Stderr)()
		return main(context.Background())
	}
	currentService = newService(func(ctx context.Context) int {
		err := enterServiceDir()
		if err != nil {
			reportEvent(err)
			return 1
		}
		return main(ctx)
	})
	if svc.Run(fsutil.ServiceName, currentService) != nil {
		return 1
	}
	return currentService.exitCode
}

// reportEvent writes an error to the Application event log, for a service that has no service.log.
func reportEvent(cause error) {
	log, err := eventlog.Open(fsutil.ServiceName)
	if err != nil {
		return
	}
	defer log.Close()
	_ = log.Error(1, cause.Error())
}

// parentProgram returns the file name of the parent process, or "". svc.IsWindowsService also requires
// the parent to be in session 0, which is not the case under Wine.
func parentProgram() string {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return ""
	}
	defer windows.CloseHandle(snapshot)
	parent := uint32(os.Getppid())
	p := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err := windows.Process32First(snapshot, &p); err == nil; err = windows.Process32Next(snapshot, &p) {
		if p.ProcessID == parent {
			return windows.UTF16ToString(p.ExeFile[:])
		}
	}
	return ""
}

// enterServiceDir makes the service's directory the working directory, instead of System32. A service
// has no standard output or standard error, so they and any crash report go to service.log there.
func enterServiceDir() error {
	if err := fsutil.MkdirPrivate(fsutil.ServiceDir()); err != nil {
		return err
	}
	// This precedes the log, because another owner could redirect that file with a link.
	if err := fsutil.CheckOwner(fsutil.ServiceDir()); err != nil {
		return err
	}
	if err := os.Chdir(fsutil.ServiceDir()); err != nil {
		return err
	}
	log, err := fsutil.OpenFile("service.log", os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	os.Stdout, os.Stderr = log, log
	return windows.SetStdHandle(windows.STD_ERROR_HANDLE, windows.Handle(log.Fd()))
}

// enableEscapeSequences makes a console interpret colors and cursor movement, until restore is called.
func enableEscapeSequences(f *os.File) (restore func()) {
	var mode uint32
	console := windows.Handle(f.Fd())
	if windows.GetConsoleMode(console, &mode) != nil {
		return func() {}
	}
	_ = windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	return func() { _ = windows.SetConsoleMode(console, mode) }
}

// NotifyReload does nothing, because Windows has no such signals. Operators run `quorate reload`.
func NotifyReload(_, _ chan<- os.Signal) {}

// nativeSupervisor returns the function that reports to the service control manager, or nil.
func nativeSupervisor() func(assignments []string) error {
	if currentService == nil {
		return nil
	}
	return currentService.notify
}
