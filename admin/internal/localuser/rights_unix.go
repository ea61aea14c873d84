//go:build unix

package localuser

import (
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"
)

// hasPrivilegedOwner reports whether the socket with the given addresses provably belongs to a user with the
// rights of the service.
func hasPrivilegedOwner(local, remote *net.TCPAddr) bool {
	uid, found := socketOwner(local, remote)
	return found && (uid == 0 || uid == os.Geteuid() || isInGroup(uid, os.Getegid()))
}

func isInGroup(uid, gid int) bool {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return false
	}
	groups, _ := account.GroupIds() // a user whose groups are unknown has none
	return slices.Contains(groups, strconv.Itoa(gid))
}

// Advice explains how to get the rights of the service.
func Advice() string {
	if !seesOtherUsers() {
		return "use sudo -u '#" + strconv.Itoa(os.Geteuid()) + "' to act as the replica's user"
	}
	group := groupName()
	if group == "root" {
		return "use sudo"
	}
	return "use sudo, join the group " + group
}

// groupName returns the name of the service's group, or its number if it has none.
func groupName() string {
	id := strconv.Itoa(os.Getegid())
	if group, err := user.LookupGroupId(id); err == nil {
		return group.Name
	}
	return id
}

// Reveal does nothing, because a replica needs no permission to see the owner of a socket.
func Reveal() error { return nil }
