package auth

import (
	"strings"
	"testing"
)

func TestUpdateCookies(t *testing.T) {
	const past = "; Expires=Thu, 01 Jan 1970 00:00:00 GMT"
	for lines, want := range map[string]string{
		"s=new; Path=/": "a=1; b=2; s=new",
		`s={"a":1}|t=1`: `a=1; b=2; s={"a":1}; t=1`,
		"s=1|s=2":       "a=1; b=2; s=2",
		"s=new; Expires=Fri, 01 Jan 2100 00:00:00 GMT": "a=1; b=2; s=new",
		"s=; Max-Age=0|a=" + past:                      "b=2",
		"s=new; Max-Age=60" + past:                     "a=1; b=2; s=new",
		"s=new|s=; Path=/x; Max-Age=-1":                "a=1; b=2; s=new",
		"s":                                            "a=1; s=old; b=2; s=older",
	} {
		if got := UpdateCookies([]string{"a=1;s=old", "b=2; s=older"}, strings.Split(lines, "|")); got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}

func FuzzUpdateCookies(f *testing.F) {
	f.Add("a=1; s=old", "s=new; Path=/")
	f.Add("s", " s = ; Max-Age=0")
	f.Fuzz(func(t *testing.T, cookie, setCookie string) {
		once := UpdateCookies([]string{cookie}, []string{setCookie})
		if twice := UpdateCookies([]string{once}, []string{setCookie}); twice != once {
			t.Errorf("got %q, and %q after the same response again", once, twice)
		}
	})
}
