package localuser

import (
	"context"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Only macOS, illumos and Solaris use this file. It has no build constraint, so that its tests run on Linux.

// lsofTimeout ends an lsof that hangs, for example on a stale network file system.
const lsofTimeout = 5 * time.Second

// lsofRunning keeps local clients from starting any number of processes.
var lsofRunning sync.Mutex

// ownerByLsof returns the user whose processes have the socket with the given addresses. Unless this process runs
// as root, it finds only the sockets of its own user.
func ownerByLsof(local, remote *net.TCPAddr) (uid int, found bool) {
	lsofRunning.Lock()
	defer lsofRunning.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), lsofTimeout)
	defer cancel()
	// lsof also exits with 1 if it cannot inspect some other process, so only its output counts.
	output, _ := exec.CommandContext(ctx, "lsof", "-n", "-P", "-w", "-iTCP:"+strconv.Itoa(local.Port), "-Fun").Output()
	return ownerInLsofOutput(string(output), local, remote)
}

// ownerInLsofOutput reads lines such as "u501", which starts the files of a process, and
// "n127.0.0.1:50000->127.0.0.1:7302". A socket that several users share has no owner.
func ownerInLsofOutput(output string, local, remote *net.TCPAddr) (uid int, found bool) {
	name := "n" + local.String() + "->" + remote.String()
	var user, owner string
	for line := range strings.SplitSeq(output, "\n") {
		switch {
		case strings.HasPrefix(line, "u"):
			user = line[1:]
		case line == name && owner != "" && owner != user:
			return 0, false
		case line == name:
			owner = user
		}
	}
	uid, err := strconv.Atoi(owner)
	return uid, err == nil
}
