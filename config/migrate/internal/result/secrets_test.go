package result

import "testing"

func TestSamplePasswordDoesNotGarbleMessages(t *testing.T) {
	var b Builder
	b.Hide("password")
	b.Hide("hunter22")
	got := b.newRedactor(messageWords...)("keep its password in key_password_file: hunter22 secret=password http://me:password@host")
	const want = "keep its password in key_password_file: (hidden) secret=(hidden) http://me:(hidden)@host"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := b.newRedactor()("password"); got != redacted {
		t.Errorf("a directive's value is shown as %q", got)
	}
}
