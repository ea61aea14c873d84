package observation

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

// sealBusyFile writes ten minutes with the counts of many applications and one event, and compresses them.
func sealBusyFile(t *testing.T, applications int) (dir string, f file) {
	dir = t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	var traffic []Traffic
	for i := range applications {
		traffic = append(traffic, Traffic{Context: fmt.Sprint("/app", i), Requests: uint64(i * i)})
	}
	for n := 0; n < 600; n += 60 {
		play(t, s, n, n+59, script{90: {lost("w1")}})
		s.AddTraffic(second(n+60), second(n), traffic)
	}
	mustSucceed(t, s.Flush())
	s.Close()
	mustSucceed(t, s.Tidy(epoch.Add(2*time.Hour)))
	return dir, NewReader(dir).files[0]
}

func TestCountsAreNotParsedForOtherQueries(t *testing.T) {
	allocationsWith := func(applications int) float64 {
		_, f := sealBusyFile(t, applications)
		content, err := f.read()
		mustSucceed(t, err)
		return testing.AllocsPerRun(1, func() { wantEqual(t, "events", len(parseContents(content).events), 1) })
	}
	if few, many := allocationsWith(1), allocationsWith(500); many > 2*few {
		t.Errorf("%.0f allocations with one application, and %.0f with 500", few, many)
	}
}

func TestOutlineSparesDecompressingTheCounts(t *testing.T) {
	dir, f := sealBusyFile(t, 100)
	wantEqual(t, "minutes", len(slices.Collect(NewReader(dir).Minutes(epoch, second(600)))), 10)
	stored, err := os.ReadFile(f.path())
	mustSucceed(t, err)
	mustSucceed(t, os.WriteFile(f.path(), stored[:len(stored)-100], 0o600))
	r := NewReader(dir)
	checkAt(t, r, map[int]string{89: "", 590: w1Lost})
	wantEqual(t, "warnings of the query", len(r.Warnings()), 0)
	r.Check()
	wantEqual(t, "warnings of the check", len(r.Warnings()), 1)
}

func TestDamagedOutlineIsIgnored(t *testing.T) {
	dir, f := sealBusyFile(t, 100)
	stored, err := os.ReadFile(f.path())
	mustSucceed(t, err)
	stored[100] ^= 1
	mustSucceed(t, os.WriteFile(f.path(), stored, 0o600))
	checkAt(t, NewReader(dir), map[int]string{89: "", 590: w1Lost})
	mustSucceed(t, CheckFile(f.path()))
}

// Earlier releases read a compressed file as one stream.
func TestOutlineIsInvisibleToOtherDecoders(t *testing.T) {
	content := appendLine([]byte("damaged\n"), []byte(`{"t":1,"traffic":[`+strings.Repeat("{},", 100)+`{}],"minute":1}`))
	stored, err := compress(content)
	mustSucceed(t, err)
	wantEqual(t, "start", string(stored[:4]), outlineMagic)
	z, err := zstd.NewReader(bytes.NewReader(stored), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxFileBytes))
	mustSucceed(t, err)
	defer z.Close()
	got, err := readLimited(z, nil)
	mustSucceed(t, err)
	wantEqual(t, "content", got, content)
	wantEqual(t, "outline", outlineOf(content), appendLine([]byte("damaged\n"), []byte(`{"t":1}`)))
}

func TestCheckFile(t *testing.T) {
	intact := string(appendLine(nil, []byte(`{"t":1}`)))
	for _, c := range []struct {
		name, content string
		isDamaged     bool
	}{
		{olderID + ".obs", intact + intact[:5], false},
		{olderID + ".obs", "x" + intact + intact, true},
		{olderID + "-17.obs.zst", "", true},
		{olderID + "-17.obs.zst", intact, true},
		{"file.new", "x\n", false},
	} {
		if err := CheckFile(putFile(t, t.TempDir(), c.name, c.content)); (err != nil) != c.isDamaged {
			t.Errorf("%s with %q: %v", c.name, c.content, err)
		}
	}
}
