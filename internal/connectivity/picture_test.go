package connectivity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const minute = 60_000

// mesh returns voters with one-letter names whose links have been up for a minute, except for the
// pairs in cuts, such as "ab cd".
func mesh(names, cuts string) (p Picture) {
	for name := range strings.SplitSeq(names, "") {
		r := Replica{ID: name, Name: name, Voter: true, Responds: true}
		for other := range strings.SplitSeq(strings.Replace(names, name, "", 1), "") {
			isCut := strings.Contains(cuts, name+other) || strings.Contains(cuts, other+name)
			r.Links = append(r.Links, Link{To: other, Up: !isCut, Age: minute})
		}
		p = append(p, r)
	}
	return p
}

// with replaces the link of one replica.
func (p Picture) with(from string, l Link) Picture {
	links := p[from[0]-'a'].Links
	links[slices.IndexFunc(links, func(old Link) bool { return old.To == l.To })] = l
	return p
}

// withoutLinks removes the links that a replica reports.
func (p Picture) withoutLinks(name string) Picture {
	p[name[0]-'a'].Links = nil
	return p
}

// silent makes a replica unreachable for the replica that builds the picture.
func (p Picture) silent(name string) Picture {
	p[name[0]-'a'].Responds = false
	return p.withoutLinks(name)
}

func TestBrokenLinksAndTolerance(t *testing.T) {
	for name, c := range map[string]struct {
		picture   Picture
		broken    string
		tolerance int
	}{
		"healthy":                  {mesh("abc", ""), "", 1},
		"one pair":                 {mesh("abc", "bc"), "b-c", 0},
		"one direction":            {mesh("abc", "").with("c", Link{To: "b", Age: minute}), "c>b", 0},
		"failed a moment ago":      {mesh("abc", "").with("c", Link{To: "b", Age: 4999}), "", 1},
		"replica is down":          {mesh("abc", "ac bc").silent("c"), "", 0},
		"replica has just started": {mesh("abc", "bc").withoutLinks("c").with("a", Link{To: "c", Up: true, Age: 900}), "", 1},
		"partition has just ended": {mesh("abc", "ac bc").with("a", Link{To: "c", Up: true, Age: 900}), "", 1},
		"older versions":           {mesh("abc", "").withoutLinks("b").withoutLinks("c"), "", 1},
		"link to an older version": {mesh("abc", "bc").withoutLinks("c"), "b>c", 0},
		"own link":                 {mesh("abc", "ac").silent("c"), "a>c", 0},
		"five voters, one pair":    {mesh("abcde", "de"), "d-e", 2},
		"five voters, a triangle":  {mesh("abcde", "cd ce de"), "c-d c-e d-e", 1},
		"two sites and a witness":  {mesh("abcde", "ac ad bc bd"), "a-c a-d b-c b-d", 0},
	} {
		var broken []string
		for _, l := range c.picture.BrokenLinks() {
			broken = append(broken, fmt.Sprint(l.From, map[bool]string{true: "-", false: ">"}[l.Mutual], l.To))
		}
		if got := strings.Join(broken, " "); got != c.broken {
			t.Errorf("%s: broken links %q, want %q", name, got, c.broken)
		}
		if got := c.picture.Tolerance(); got != c.tolerance {
			t.Errorf("%s: tolerance %d, want %d", name, got, c.tolerance)
		}
	}
}

func TestNonVoterDoesNotAffectTolerance(t *testing.T) {
	p := mesh("abcd", "ad bd")
	p[3].Voter = false
	if got := p.Tolerance(); got != 1 {
		t.Errorf("tolerance %d", got)
	}
}
