package repocheck

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The index of docs/decisions has one row for each page, with that page's title, and lists the
// unused numbers.
func TestDecisionIndexMatchesPages(t *testing.T) {
	const folder = "../../docs/decisions/"
	pages, err := filepath.Glob(folder + "[0-9][0-9][0-9][0-9]-*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no decisions in %s: %v", folder, err)
	}
	index, err := os.ReadFile(folder + "README.md")
	if err != nil {
		t.Fatal(err)
	}
	var rows, unused []string
	next := 1
	for _, page := range pages { // sorted by number
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		first, _, _ := strings.Cut(string(text), "\n")
		title, ok := strings.CutPrefix(first, "# ")
		if !ok {
			t.Errorf("%s does not begin with a title", page)
		}
		name := filepath.Base(page)
		rows = append(rows, fmt.Sprintf("| %s | [%s](%s) |", name[:4], title, name))
		var number int
		fmt.Sscanf(name, "%04d-", &number)
		for ; next < number; next++ {
			unused = append(unused, fmt.Sprintf("%04d", next))
		}
		if next > number {
			t.Errorf("two decisions have the number %04d", number)
		}
		next = number + 1
	}
	var listed []string
	for line := range strings.Lines(string(index)) {
		if strings.HasPrefix(line, "| 0") {
			listed = append(listed, strings.TrimSpace(line))
		}
	}
	for i := range max(len(rows), len(listed)) {
		var got, want string
		if i < len(listed) {
			got = listed[i]
		}
		if i < len(rows) {
			want = rows[i]
		}
		if got != want {
			t.Fatalf("row %d of the index has to be\n%s\nand is\n%s", i+1, want, got)
		}
	}
	if want := "These numbers are not used: " + strings.Join(unused, ", ") + "."; !strings.Contains(strings.Join(strings.Fields(string(index)), " "), want) {
		t.Errorf("the index lacks this sentence: %s", want)
	}
}
