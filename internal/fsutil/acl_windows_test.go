package fsutil

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/windows"
)

func TestDirectoryOfAnotherUserIsNotTrusted(t *testing.T) {
	const current, other = "S-1-5-21-1-2-3-1001", "S-1-5-21-1-2-3-1002"
	parse := func(text string) *windows.SID {
		sid, err := windows.StringToSid(text)
		if err != nil {
			t.Fatal(err)
		}
		return sid
	}
	for owner, want := range map[string]bool{"S-1-5-18": true, "S-1-5-32-544": true, serviceSID(): true, current: true, other: false, "S-1-5-32-545": false} {
		if got := isTrustedOwner(parse(owner), parse(current)); got != want {
			t.Errorf("%s: got %t", owner, got)
		}
	}
}

func TestOwnDirectoryIsTrusted(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "quorate")
	if CheckOwner(dir) == nil {
		t.Error("a directory whose owner is unknown is trusted")
	}
	err := MkdirPrivate(dir)
	if err == nil {
		err = CheckOwner(dir)
	}
	if err != nil {
		t.Error(err)
	}
}
