package route

import (
	"slices"
	"strings"
	"testing"
)

// sessionIDs lists the session IDs in the given Cookie headers.
func sessionIDs(lines []string, cookie string) (ids []string) {
	f, names := Request{Cookies: lines}, Policy{Cookie: cookie}
	for s := (session{}); s.next(&f, &names); {
		ids = append(ids, s.id)
	}
	return ids
}

func TestSessionIDs(t *testing.T) {
	for _, c := range []struct {
		want  string
		lines []string
	}{
		{"8F.w1", []string{"SID=8F.w1"}},
		{"8F.w1", []string{"a=b; SID=8F.w1; c=d"}},
		{"8F.w1", []string{"a=b,SID=8F.w1,c=d"}},
		{"8F.w1", []string{"a=b SID=8F.w1"}},
		{"8F.w1", []string{"SID = 8F.w1 ; c=d"}},
		{"8F.w1", []string{`SID="8F.w1"`}},
		{"8F.w1", []string{"a=b", "c=d; SID=8F.w1"}},
		{"1 2 3", []string{"SID=1; SID=2", "SID=3"}},
		{"2", []string{"SID=; SID=2"}},
		{"1 2 3", []string{"a=b", `SID="1"; SID=""; SID=`, "SID=2; x=SID; SIDE=9,SID=3;"}},
		{"2", []string{"XSID=1; SID=2"}},
		{"2", []string{"SIDE=1; SID=2"}},
		{"2", []string{"x=SID; SID=2"}},
		{`"1`, []string{`SID="1`}},
		{"", []string{"sid=1; XSID=2; SIDX=3; SID"}},
		{"", []string{`SID=""`}},
		{"", nil},
	} {
		if got := strings.Join(sessionIDs(c.lines, "SID"), " "); got != c.want {
			t.Errorf("ids of %q: %q, want %q", c.lines, got, c.want)
		}
	}
	if got := sessionIDs([]string{"=1; SID=2"}, ""); got != nil {
		t.Errorf("a cookie without a name: %q", got)
	}
}

func TestStripSession(t *testing.T) {
	names := &Policy{Cookie: "SID", PathParam: "sid"}
	for _, c := range []struct {
		target, want string
		lines, left  []string
	}{
		{"/a?sid=1", "/a?sid=1", []string{"a=b; SIDE=1"}, []string{"a=b; SIDE=1"}},
		{"/a;sid=1/b;x;sid=2;y?q", "/a/b;x;y?q", nil, nil},
		{"/a;sid=1", "/a", []string{"SID=1"}, nil},
		{"/", "/", []string{"SID=1; a=b"}, []string{"a=b"}},
		{"/", "/", []string{"a=b; SID=1"}, []string{"a=b"}},
		{"/", "/", []string{"a=b; SID=1; c=d, SID=2,SID=\"3\""}, []string{"a=b; c=d"}},
		{"/", "/", []string{"SID=1", "a=b"}, []string{"a=b"}},
	} {
		p, why := ParsePath(c.target, PathOptions{})
		if why != None {
			t.Fatal(why)
		}
		target, left := StripSession(&p, c.lines, names)
		if target != c.want || !slices.Equal(left, c.left) {
			t.Errorf("strip %s %q: %s %q, want %s %q", c.target, c.lines, target, left, c.want, c.left)
		}
	}
}

// StripSession removes every session ID and changes nothing else.
func FuzzStripSession(f *testing.F) {
	f.Add("/a;sid=1/b;x;sid=2", "a=b; SID=1; SID=2,c=d")
	f.Add("/;sid=;sid=1;sid", "SID=;SID=\"1\" SID = 3 ; XSID=4")
	f.Fuzz(func(t *testing.T, target, line string) {
		p, why := ParsePath(target, PathOptions{})
		if why != None {
			return
		}
		names := &Policy{Cookie: "SID", PathParam: "sid"}
		sent, left := StripSession(&p, []string{line}, names)
		again, why := ParsePath(sent, PathOptions{})
		if why != None || again.Match != p.Match || again.Query() != p.Query() {
			t.Fatalf("%q stripped is %q: %s, %+v", target, sent, why, again)
		}
		x := NewFacts("", again, left)
		var s session
		if s.next(&x, names) {
			t.Fatalf("%q %q stripped is %q %q: session %q", target, line, sent, left, s.id)
		}
		if sessionIDs([]string{line}, "SID") == nil && line != "" && !slices.Equal(left, []string{line}) {
			if _, start, end := findCookie(line, "SID", 0); start == end {
				t.Fatalf("%q without a session became %q", line, left)
			}
		}
	})
}
