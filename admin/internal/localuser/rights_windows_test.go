package localuser

import (
	"testing"
	"unsafe"

	"golang.org/x/sys/windows"
)

const (
	serviceAccount = "S-1-5-80-1-2-3-4-5"
	administrators = "S-1-5-32-544"
)

func parseSID(t *testing.T, text string) *windows.SID {
	sid, err := windows.StringToSid(text)
	if err != nil {
		t.Fatal(err)
	}
	return sid
}

func TestAccountsWithTheRightsOfTheService(t *testing.T) {
	const alice, users = "S-1-5-21-1-2-3-1001", "S-1-5-32-545"
	for _, c := range []struct {
		name, user, group string
		attributes        uint32
		want              bool
	}{
		{"the service", serviceAccount, users, windows.SE_GROUP_ENABLED, true},
		{"SYSTEM", "S-1-5-18", users, windows.SE_GROUP_ENABLED, true},
		{"an elevated administrator", alice, administrators, windows.SE_GROUP_ENABLED, true},
		{"an administrator without elevation", alice, administrators, windows.SE_GROUP_USE_FOR_DENY_ONLY, false},
		{"a user", alice, users, windows.SE_GROUP_ENABLED, false},
		{"another service", "S-1-5-80-5-4-3-2-1", users, windows.SE_GROUP_ENABLED, false},
		{"LocalService", "S-1-5-19", users, windows.SE_GROUP_ENABLED, false},
	} {
		groups := []windows.SIDAndAttributes{{Sid: parseSID(t, c.group), Attributes: c.attributes}}
		if got := isPrivileged(parseSID(t, c.user), groups, parseSID(t, serviceAccount)); got != c.want {
			t.Errorf("%s: privileged %t, want %t", c.name, got, c.want)
		}
	}
}

func TestRevealGrantsOnlyQueries(t *testing.T) {
	var token windows.Token
	if err := windows.OpenProcessToken(windows.CurrentProcess(), windows.READ_CONTROL|windows.WRITE_DAC, &token); err != nil {
		t.Fatal(err)
	}
	defer token.Close()
	wanted := map[windows.Handle]windows.ACCESS_MASK{
		windows.CurrentProcess(): windows.PROCESS_QUERY_LIMITED_INFORMATION,
		windows.Handle(token):    windows.TOKEN_QUERY,
	}
	const authenticatedUsers = "S-1-5-11"
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		t.Fatal(err)
	}
	private, err := windows.SecurityDescriptorFromString("D:(A;;GA;;;" + user.User.Sid.String() + ")")
	if err != nil {
		t.Fatal(err)
	}
	for object := range wanted { // the initial ACLs depend on the parent process
		if err := windows.SetKernelObjectSecurity(object, windows.DACL_SECURITY_INFORMATION, private); err != nil {
			t.Fatal(err)
		}
	}

	if err := Reveal(); err != nil {
		t.Fatal(err)
	}
	for object, want := range wanted {
		granted := grantedRights(t, object)
		if len(granted) != 2 || granted[authenticatedUsers] != want || granted[user.User.Sid.String()] == 0 {
			t.Errorf("the ACL grants %#x, want the previous entry, and %#x for authenticated users", granted, want)
		}
	}
}

// grantedRights returns the rights of each SID in the ACL of a kernel object.
func grantedRights(t *testing.T, object windows.Handle) map[string]windows.ACCESS_MASK {
	descriptor, err := windows.GetSecurityInfo(object, windows.SE_KERNEL_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		t.Fatal(err)
	}
	acl, _, err := descriptor.DACL()
	if err != nil {
		t.Fatal(err)
	}
	granted := map[string]windows.ACCESS_MASK{}
	for i := range uint32(acl.AceCount) {
		var ace *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(acl, i, &ace); err != nil {
			t.Fatal(err)
		}
		if ace.Header.AceType == windows.ACCESS_ALLOWED_ACE_TYPE {
			granted[(*windows.SID)(unsafe.Pointer(&ace.SidStart)).String()] |= ace.Mask
		}
	}
	return granted
}
