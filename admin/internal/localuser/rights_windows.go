package localuser

import (
	"errors"
	"net"
	"runtime"
	"slices"

	"golang.org/x/sys/windows"
)

// hasPrivilegedOwner reports whether the socket with the given addresses provably belongs to a process with the
// rights of the service.
func hasPrivilegedOwner(local, remote *net.TCPAddr) bool {
	service, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return false
	}
	s, found := findSocket(local, remote)
	return found && s.hasRightsOf(service.User.Sid)
}

// hasRightsOf reports whether the socket's process provably has the rights of the service's account.
func (s socket) hasRightsOf(service *windows.SID) bool {
	token, err := s.openToken()
	if err != nil {
		return false
	}
	defer token.Close()
	user, userErr := token.GetTokenUser()
	groups, groupsErr := token.GetTokenGroups()
	return userErr == nil && groupsErr == nil && isPrivileged(user.User.Sid, groups.AllGroups(), service)
}

// isPrivileged reports whether a token with the given user and groups has the rights of the service's account.
func isPrivileged(user *windows.SID, groups []windows.SIDAndAttributes, service *windows.SID) bool {
	// An administrator's token lists the group even without elevation, but then it is not enabled.
	isElevated := slices.ContainsFunc(groups, func(group windows.SIDAndAttributes) bool {
		return group.Sid.IsWellKnown(windows.WinBuiltinAdministratorsSid) && group.Attributes&windows.SE_GROUP_ENABLED != 0
	})
	return isElevated || user.IsWellKnown(windows.WinLocalSystemSid) || user.Equals(service)
}

// Advice explains how to get the rights of the service. It names quorate, because other clients do not call Reveal.
func Advice() string { return "use the quorate command in a Command Prompt that runs as administrator" }

// Reveal lets other accounts read the identity of this process. A replica that runs under a restricted account,
// such as NT SERVICE\quorate, can otherwise open neither an administrator's process nor its token. The replica's account
// is unknown here, so all authenticated users get the two rights. With them, they can read the process's account, groups
// and command line, but they cannot read its memory or act in its name.
func Reveal() error {
	var token windows.Token
	if err := windows.OpenProcessToken(windows.CurrentProcess(), windows.READ_CONTROL|windows.WRITE_DAC, &token); err != nil {
		return err
	}
	defer token.Close()
	return errors.Join(
		grantToUsers(windows.CurrentProcess(), windows.PROCESS_QUERY_LIMITED_INFORMATION),
		grantToUsers(windows.Handle(token), windows.TOKEN_QUERY),
	)
}

// grantToUsers adds rights for all authenticated users to the ACL of a kernel object.
func grantToUsers(object windows.Handle, rights windows.ACCESS_MASK) error {
	users, err := windows.CreateWellKnownSid(windows.WinAuthenticatedUserSid)
	if err != nil {
		return err
	}
	descriptor, err := windows.GetSecurityInfo(object, windows.SE_KERNEL_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return err
	}
	acl, _, _ := descriptor.DACL()
	if acl == nil { // an object without an ACL is open to everyone
		return nil
	}
	var pinner runtime.Pinner // the entry holds the address of the SID as an integer
	pinner.Pin(users)
	defer pinner.Unpin()
	acl, err = windows.ACLFromEntries([]windows.EXPLICIT_ACCESS{{
		AccessPermissions: rights,
		AccessMode:        windows.GRANT_ACCESS,
		Trustee:           windows.TRUSTEE{TrusteeForm: windows.TRUSTEE_IS_SID, TrusteeValue: windows.TrusteeValueFromSID(users)},
	}}, acl)
	if err != nil {
		return err
	}
	return windows.SetSecurityInfo(object, windows.SE_KERNEL_OBJECT, windows.DACL_SECURITY_INFORMATION, nil, nil, acl, nil)
}
