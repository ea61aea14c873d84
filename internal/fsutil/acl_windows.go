package fsutil

import (
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"
	"unsafe"

	"golang.org/x/sys/windows"
)

// serviceSID returns the SID of the virtual account NT SERVICE\quorate. Windows derives it from the
// service name, so it is known before the service is installed.
func serviceSID() string {
	name, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(strings.ToUpper(ServiceName))))
	sid, sum := "S-1-5-80", sha1.Sum(name)
	for part := range slices.Chunk(sum[:], 4) {
		sid += fmt.Sprint("-", binary.LittleEndian.Uint32(part))
	}
	return sid
}

// privateAttributes returns an ACL that inherits nothing and grants access only to the current user,
// the service, SYSTEM and the administrators.
func privateAttributes() (*windows.SecurityAttributes, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	sddl := "D:P"
	for _, trustee := range []string{user.User.Sid.String(), serviceSID(), "SY", "BA"} {
		sddl += "(A;OICI;FA;;;" + trustee + ")"
	}
	descriptor, err := windows.SecurityDescriptorFromString(sddl)
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: descriptor}, err
}

// MkdirPrivate creates a directory and its parents with a private ACL, which their files inherit. It
// leaves existing directories unchanged.
func MkdirPrivate(dir string) error {
	dir = filepath.Clean(dir)
	if _, err := os.Stat(dir); os.IsNotExist(err) && filepath.Dir(dir) != dir {
		if err := MkdirPrivate(filepath.Dir(dir)); err != nil {
			return err
		}
		if err := createPrivateDir(dir); err != nil && !os.IsExist(err) {
			return &fs.PathError{Op: "mkdir", Path: dir, Err: err}
		}
	}
	return os.MkdirAll(dir, 0o700) // reports any other problem, such as a file of that name
}

func createPrivateDir(dir string) error {
	path, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return err
	}
	security, err := privateAttributes()
	if err != nil {
		return err
	}
	return windows.CreateDirectory(path, security)
}

// CheckOwner returns an error unless the administrators, SYSTEM, the service or the current user own a
// directory. An owner can always change the ACL, and any user can create a directory in %ProgramData%.
func CheckOwner(dir string) error {
	descriptor, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION)
	if err != nil {
		return &fs.PathError{Op: "read the owner of", Path: dir, Err: err}
	}
	owner, _, err := descriptor.Owner()
	if err != nil {
		return &fs.PathError{Op: "read the owner of", Path: dir, Err: err}
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return err
	}
	if !isTrustedOwner(owner, user.User.Sid) {
		return fmt.Errorf(`%s belongs to the account %s, which could change the service's configuration; `+
			`delete the directory and repeat the installation, or if you trust its contents, run icacls "%[1]s" /setowner *S-1-5-32-544 /t`, dir, owner)
	}
	return nil
}

// isTrustedOwner reports whether an owner, which can be nil, already has the privileges of the current user.
func isTrustedOwner(owner, user *windows.SID) bool {
	if owner == nil {
		return false
	}
	isPrivileged := owner.IsWellKnown(windows.WinBuiltinAdministratorsSid) || owner.IsWellKnown(windows.WinLocalSystemSid)
	return isPrivileged || owner.Equals(user) || owner.String() == serviceSID()
}

// publicGroups are the groups that contain accounts which an administrator has not chosen.
var publicGroups = []windows.WELL_KNOWN_SID_TYPE{
	windows.WinWorldSid, windows.WinAuthenticatedUserSid, windows.WinBuiltinUsersSid, windows.WinBuiltinGuestsSid,
	windows.WinAnonymousSid, windows.WinInteractiveSid, windows.WinNetworkSid, windows.WinServiceSid, windows.WinAccountDomainUsersSid,
}

// Permissions summarizes the ACL of a file as Unix permission bits. The bits for the group and for
// others are set if the ACL grants that access to one of the publicGroups. Deny entries are ignored.
func Permissions(name string) (fs.FileMode, error) {
	const (
		readRights  = windows.FILE_READ_DATA | windows.GENERIC_READ | windows.GENERIC_ALL
		writeRights = windows.FILE_WRITE_DATA | windows.FILE_APPEND_DATA | windows.WRITE_DAC | windows.WRITE_OWNER |
			windows.GENERIC_WRITE | windows.GENERIC_ALL
	)
	descriptor, err := windows.GetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return 0, &fs.PathError{Op: "read the ACL of", Path: name, Err: err}
	}
	acl, _, _ := descriptor.DACL()
	if acl == nil { // a file without an ACL is open to everyone
		return 0o666, nil
	}
	mode := fs.FileMode(0o600)
	for i := range uint32(acl.AceCount) {
		var ace *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(acl, i, &ace); err != nil {
			return 0, &fs.PathError{Op: "read the ACL of", Path: name, Err: err}
		}
		grants := ace.Header.AceType == windows.ACCESS_ALLOWED_ACE_TYPE && ace.Header.AceFlags&windows.INHERIT_ONLY_ACE == 0
		if !grants || !slices.ContainsFunc(publicGroups, (*windows.SID)(unsafe.Pointer(&ace.SidStart)).IsWellKnown) {
			continue
		}
		if ace.Mask&readRights != 0 {
			mode |= 0o044
		}
		if ace.Mask&writeRights != 0 {
			mode |= 0o022
		}
	}
	return mode, nil
}

// RestrictCommand returns the commands with which an operator makes a file private. They name the
// accounts by SID, because the names depend on the language of Windows.
func RestrictCommand(name string) string {
	return fmt.Sprintf(`icacls "%s" /reset, then icacls "%[1]s" /inheritance:r /grant *S-1-5-18:F *S-1-5-32-544:F *%s:R`, name, serviceSID())
}
