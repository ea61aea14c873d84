package linediff

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// linesOf makes a block of each word, with a line for each character.
func linesOf(text string) (lines []Line) {
	for i, word := range strings.Fields(text) {
		for _, c := range word {
			lines = append(lines, Line{string(c), string(c), fmt.Sprint("block", i)})
		}
	}
	return lines
}

func TestUnified(t *testing.T) {
	for _, c := range [][3]string{
		{"ab cd", "ab cd", ""},
		{"abcd efgh ijkl mnop", "abcd eXgh ijkl mnop", "@@ -3,7 +3,7 @@ block1| c| d| e|-f|+X| g| h| i|"},
		{"ab cd", "ab", "@@ -1,4 +1,2 @@ block1| a| b|-c|-d|"},
		// No line is unique, but each block is.
		{"ax ay bx by cx cy", "ay bx by cx cy ax", "@@ -1,5 +1,3 @@ block0|-a|-x| a| y| b|@@ -10,3 +8,5 @@ block5| x| c| y|+a|+x|"},
	} {
		if got := strings.ReplaceAll(Unified(linesOf(c[0]), linesOf(c[1])), "\n", "|"); got != c[2] {
			t.Errorf("%q to %q:\n got %s\nwant %s", c[0], c[1], got, c[2])
		}
	}
}

func TestDiffTurnsOneTextIntoTheOther(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		text := rapid.StringMatching(`[a-f ]{0,60}`)
		a, b := linesOf(text.Draw(r, "a")), linesOf(text.Draw(r, "b"))
		var patched []Line
		at := 0
		for line := range strings.Lines(Unified(a, b)) {
			switch text := strings.TrimSpace(line[1:]); line[0] {
			case '@':
				var start int
				fmt.Sscanf(line, "@@ -%d", &start)
				patched, at = append(patched, a[at:start-1]...), start-1
			case '+':
				patched = append(patched, Line{Text: text})
			default:
				if a[at].Text != text {
					r.Fatalf("line %d is %q, not %q", at, a[at].Text, text)
				} else if line[0] == ' ' {
					patched = append(patched, a[at])
				}
				at++
			}
		}
		if !slices.EqualFunc(append(patched, a[at:]...), b, func(x, y Line) bool { return x.Text == y.Text }) {
			r.Fatal(Unified(a, b))
		}
	})
}
