package loopdetect

import "testing"

// Replicas of different versions compare Quorate-Passed header values, so the format and the hash
// must not change.
func TestAppendPassed(t *testing.T) {
	got := string(AppendPassed(nil, "0123456789abcdef", "shop.example", "/a?b=c", "w1", "GET"))
	if want := "0123456789abcdef-eb93409867afdea2"; got != want || len(got) != PassedSize {
		t.Errorf("%s, not %s", got, want)
	}
}
