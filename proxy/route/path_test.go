package route

import (
	"slices"
	"strings"
	"testing"
)

var pathSeeds = []string{
	"/", "/app", "/app/x;jsessionid=8F.w1?q", "//a//b", "/a%2Fb", "/a/%2e%2e/b", "/a/..;x", "/%", "/a;b/;c", "/a%5Cb", "/%00", "/a?b?c", "/a/b/..",
	"/a|b;c=[d]?e=|", "/caf\xc3\xa9/%41?\xff",
}

// The matched path has no dot segments, and parsing the forwarded target gives the same matched
// path.
func FuzzParsePath(f *testing.F) {
	for i, s := range pathSeeds {
		f.Add(s, uint8(i))
	}
	f.Fuzz(func(t *testing.T, target string, options uint8) {
		o := PathOptions{EncodedSlash: EncodedSlash(options % 3), ResolveDots: options&4 != 0, MergeSlashes: options&8 != 0}
		p, why := ParsePath(target, o)
		if why != None {
			if why > EmptySegment {
				t.Fatalf("%q refused: %s", target, why)
			}
			return
		}
		for _, s := range strings.Split(p.Match, "/") {
			if s == "." || s == ".." {
				t.Fatalf("%q is matched as %q", target, p.Match)
			}
		}
		if !strings.HasPrefix(p.Match, "/") || !strings.HasPrefix(p.Target, "/") || p.Sent()+p.Query() != p.Target {
			t.Fatalf("%q: %+v", target, p)
		}
		if _, query, _ := strings.Cut(Escape(target), "?"); p.Query() != "" && p.Query() != "?"+query {
			t.Fatalf("%q: query %q", target, p.Query())
		}
		again, why := ParsePath(p.Target, o)
		if why != None || again != p {
			t.Fatalf("%q is sent as %q, which is %s, %+v, not %+v", target, p.Target, why, again, p)
		}
		empty := strings.Contains(p.Match[:len(p.Match)-1], "//") || strings.HasSuffix(p.Match, "//")
		if empty != (p.Collapsed != "") || strings.Contains(p.Collapsed, "//") {
			t.Fatalf("%q: %q collapses to %q", target, p.Match, p.Collapsed)
		}
		if empty && o.MergeSlashes {
			t.Fatalf("%q: %q is not merged", target, p.Match)
		}
		// A target that the strict options accept has the same result under the lenient options.
		if strict, why := ParsePath(target, PathOptions{}); why == None && !o.MergeSlashes && strict != p {
			t.Fatalf("%q: strictly %+v, with %+v %+v", target, strict, o, p)
		}
	})
}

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
