package route

import "testing"

func TestSessionSetBy(t *testing.T) {
	p := &Policy{Cookie: "JSESSIONID"}
	for setCookie, want := range map[string]string{
		"JSESSIONID=AB.w1; Path=/shop": "AB",
		`JSESSIONID="AB.w1"`:           "AB",
		"JSESSIONID = AB":              "AB",
		"JSESSIONID=; Max-Age=0":       "",
		"JSESSIONIDSSO=AB":             "",
		"theme=dark; JSESSIONID=AB":    "",
		"":                             "",
	} {
		if got := p.SessionSetBy(setCookie); got != want {
			t.Errorf("%q: got %q, want %q", setCookie, got, want)
		}
	}
}
