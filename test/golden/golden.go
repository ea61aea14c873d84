// Package golden compares test output with a golden file or with a section of a documentation page.
// With the -rewrite flag, it updates the file or section instead.
package golden

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

var rewrite = flag.Bool("rewrite", false, "write golden files anew")

// Rewrite reports whether the -rewrite flag is set.
func Rewrite() bool { return *rewrite }

// Text is like Equal but also checks that no line is wider than 80 columns.
func Text(t testing.TB, name, got string) {
	t.Helper()
	for line := range strings.Lines(got) {
		if len(strings.TrimRight(line, "\n")) > 80 {
			t.Errorf("%s: wider than 80 columns: %s", name, line)
		}
	}
	Equal(t, name, got)
}

// Equal compares got with testdata/golden/NAME.txt.
func Equal(t testing.TB, name, got string) {
	t.Helper()
	File(t, filepath.Join("testdata", "golden", name+".txt"), got)
}

// File compares got with the content of file.
func File(t testing.TB, file, got string) {
	t.Helper()
	if *rewrite {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got = testenv.WithUnixErrors(got); got != string(want) {
		t.Errorf("%s is other text. If the new one is right, run the test with -rewrite.\n got:\n%s\nwant:\n%s", file, got, want)
	}
}

// Section compares got with the part of a documentation page between the given begin marker line
// and the next "<!-- end -->".
func Section(t testing.TB, page, begin, got string) {
	t.Helper()
	const end = "<!-- end -->\n"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, begins := strings.Cut(string(text), begin+"\n")
	section, tail, ends := strings.Cut(rest, end)
	if !begins || !ends {
		t.Fatalf("%s lacks the line %q or, after it, %q", page, begin, strings.TrimSpace(end))
	}
	got = "\n" + got + "\n"
	if section == got {
		return
	}
	if !*rewrite {
		t.Fatalf("%s: the generated section after the line %q is out of date. Run this test with -rewrite.", page, begin)
	}
	if err := os.WriteFile(page, []byte(head+begin+"\n"+got+end+tail), 0o644); err != nil {
		t.Fatal(err)
	}
}
