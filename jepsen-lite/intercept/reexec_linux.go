package intercept

import (
	"encoding/json"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A process can install a seccomp filter only on itself. This binary therefore re-executes itself
// as a launcher, which installs the filter and then executes the target.
func init() {
	if os.Args[0] == launcherName {
		fmt.Fprintln(os.Stderr, "intercept:", execWithFilter(os.Args[1], os.Args[2], os.Args[3:]))
		os.Exit(1)
	}
}

// execWithFilter installs a seccomp filter for the JSON-encoded rules and executes the program. It
// returns only on failure.
func execWithFilter(text, program string, args []string) error {
	const socket = 3 // the descriptor of ExtraFiles[0]
	unix.CloseOnExec(socket)
	var rules []Rule
	if err := json.Unmarshal([]byte(text), &rules); err != nil {
		return err
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	code := compileFilter(rules)
	list := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	// The filter applies to the calling thread. An init function runs on the main thread, which is
	// the one that survives exec.
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&list)))
	if errno != 0 {
		return fmt.Errorf("seccomp: %w", errno)
	}
	if err := unix.Sendmsg(socket, []byte{0}, unix.UnixRights(int(fd)), nil, 0); err != nil {
		return err
	}
	return unix.Exec(program, args, os.Environ())
}

// compileFilter returns a BPF program over struct seccomp_data that selects the calls matching
// rules.
func compileFilter(rules []Rule) []unix.SockFilter {
	const number, first = 0, 16 // offsets in seccomp_data of the call number and the first argument's low half
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	// unless returns an instruction that skips the given number of instructions if the loaded word
	// differs from the given value.
	unless := func(value uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: value, Jf: skip}
	}
	end := func(action uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: action}
	}
	var code []unix.SockFilter
	for _, r := range rules {
		code = append(code, load(number))
		if r.First == nil {
			code = append(code, unless(uint32(r.Number), 1))
		} else {
			code = append(code, unless(uint32(r.Number), 3), load(first), unless(*r.First, 1))
		}
		code = append(code, end(unix.SECCOMP_RET_USER_NOTIF))
	}
	return append(code, end(unix.SECCOMP_RET_ALLOW))
}
