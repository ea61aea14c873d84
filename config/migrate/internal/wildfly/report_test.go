package wildfly_test

import (
	"bytes"
	"encoding/xml"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/test/migratetest"
)

// Every element of the undertow and modcluster subsystems appears in the report, with all
// attributes except name.
func TestEveryElementIsReported(t *testing.T) {
	for _, name := range migratetest.TestdataCases(t, "testdata") {
		mains, err := filepath.Glob(filepath.Join(name, "*.xml"))
		if err != nil || len(mains) == 0 {
			continue
		}
		text, err := os.ReadFile(mains[0])
		if err != nil {
			t.Fatal(err)
		}
		reported := map[string]bool{}
		for _, i := range migratetest.ConvertTestdata(t, name).Items {
			reported[result.Location(i)+" "+i.Directive] = true
			reported[result.Location(i)+" "+strings.Fields(i.Directive)[0]] = true
		}
		n, depth := 0, 0 // depth counts the open elements inside the undertow or modcluster subsystem
		for d := xml.NewDecoder(bytes.NewReader(text)); ; {
			line, _ := d.InputPos()
			token, err := d.Token()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			switch e := token.(type) {
			case xml.StartElement:
				at := result.Location(migrate.Item{File: filepath.Base(mains[0]), Line: line}) + " " + e.Name.Local
				if depth > 0 {
					if n++; !reported[at] && !slices.Contains([]string{"filters", "server", "host"}, e.Name.Local) {
						t.Errorf("%s: %s is not in the report", name, at)
					}
					for _, a := range e.Attr {
						if n++; a.Name.Local != "name" && !reported[at+" "+a.Name.Local] {
							t.Errorf("%s: %s %s is not in the report", name, at, a.Name.Local)
						}
					}
				}
				if depth > 0 || (e.Name.Local == "subsystem" && ofSubsystem.MatchString(e.Name.Space)) {
					depth++
				}
			case xml.EndElement:
				depth = max(depth-1, 0)
			}
		}
		if n == 0 {
			t.Errorf("%s: no subsystem", name)
		}
	}
}

var ofSubsystem = regexp.MustCompile(":(undertow|modcluster):")
