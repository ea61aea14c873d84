package fsm_test

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

var (
	recordDigests = flag.Bool("record-digests", false, "record the digests of the present schema version; use it only in a checkout of its release")
	transcriptDir = flag.String("transcripts", "", "write the text behind each digest to this directory")
)

const commandsPerRun = 500

// A recording describes the runs whose digests a release has computed. It must never change.
type recording struct {
	release string
	schema  uint16            // the newest schema version of the release
	lastOp  fsm.Op            // its last operation
	runs    map[uint16]uint64 // by schema version
}

var recordings = []recording{
	{"0.4.0", 5, 23, map[uint16]uint64{1: 40, 2: 40, 3: 40, 4: 40, 5: 40}},
	{"0.5.0", 6, 27, map[uint16]uint64{1: 4, 2: 4, 3: 4, 4: 8, 5: 40, 6: 80}},
	{"0.6.0", 7, 27, map[uint16]uint64{7: 80}},
	{"0.7.0", 8, 27, map[uint16]uint64{8: 80}},
	{"0.8.0", 9, 27, map[uint16]uint64{9: 80}},
	{"0.9.0", 10, 28, map[uint16]uint64{9: 20, 10: 80}},
}

// hasDeployments reports whether the commands come from a deploymentGenerator.
func (r recording) hasDeployments() bool { return r.schema >= 6 }

func (r recording) isBeingRecorded() bool { return *recordDigests && r.schema == fsm.SchemaVersion }

// restores returns the source of the restores among the commands, or nil if there are none.
func (r recording) restores(t *testing.T) restoreSource {
	file := "testdata/random_restores-" + r.release + ".gz"
	switch {
	case !r.hasDeployments():
		return nil
	case r.isBeingRecorded():
		return recordRestores(t, file)
	}
	return readRestores(t, file)
}

// Random commands have the same results, encodings, pseudonyms and state hashes as in the releases.
// CONTRIBUTING.md describes how to record a release.
//
// To find the command behind a difference, copy random_*_test.go into a checkout of the release, run its
// subtest with -transcripts in both checkouts, and compare the files. The checkout of 0.5.0 also
// reproduces the transcripts of 0.4.0, with which these files do not compile. Checkouts before 0.9.0 omit
// random_schema10_test.go.
func TestRandomCommandsMatchRelease(t *testing.T) {
	testenv.SkipIfShort(t)
	for _, r := range recordings {
		t.Run(r.release, func(t *testing.T) {
			t.Parallel()
			file, report := "testdata/random_commands-"+r.release+".txt", r.computeDigests(t)
			if r.isBeingRecorded() {
				mustWriteFile(t, file, []byte(report))
			}
			compareWithRecording(t, file, report)
		})
	}
}

func TestEveryReleasedSchemaHasDigests(t *testing.T) {
	if last := recordings[len(recordings)-1]; last.schema < fsm.SchemaVersion-1 {
		t.Errorf("record schema version %d with its release before you start the next one", last.schema+1)
	}
}

// computeDigests returns a line for each run, and one with the outcomes of each operation.
func (r recording) computeDigests(t *testing.T) string {
	var report strings.Builder
	restore, counts := r.restores(t), make(outcomeCounts, r.lastOp+1)
	for schema := uint16(1); schema <= r.schema; schema++ {
		for seed := range r.runs[schema] {
			name := fmt.Sprintf("schema%d-seed%d", schema, seed)
			transcript := r.runCommands(schema, seed, restore, counts)
			fmt.Fprintf(&report, "%s %.12x\n", name, sha256.Sum256(transcript))
			if *transcriptDir != "" {
				mustWriteFile(t, *transcriptDir+"/"+r.release+"-"+name, transcript)
			}
		}
	}
	counts.write(&report)
	for op := fsm.OpConfig; op <= r.lastOp; op++ {
		if counts[op].accepted == 0 || counts[op].rejected == 0 {
			t.Errorf("the generator does not reach both outcomes of %s: %+v", op, counts[op])
		}
	}
	return report.String()
}

func mustWriteFile(t *testing.T, name string, content []byte) {
	t.Helper()
	if err := os.WriteFile(name, content, 0o644); err != nil {
		t.Fatal(err)
	}
}

func compareWithRecording(t *testing.T, file, report string) {
	t.Helper()
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	got, want := strings.Split(report, "\n"), strings.Split(string(recorded), "\n")
	if len(got) != len(want) {
		t.Fatalf("got %d lines, but %s has %d", len(got), file, len(want))
	}
	var differences []string
	for i := range got {
		if got[i] != want[i] {
			differences = append(differences, fmt.Sprintf("got %q, want %q", got[i], want[i]))
		}
	}
	if len(differences) > 0 {
		t.Errorf("%d lines differ from %s; the first: %s", len(differences), file, differences[0])
	}
}

// outcomeCounts counts the outcomes by operation. Index 0 stands for all unknown operations.
// A command that repeats a recent ID has the outcome of the earlier command.
type outcomeCounts []struct{ accepted, changed, rejected int }

func (counts outcomeCounts) add(op fsm.Op, r fsm.Result) {
	if int(op) >= len(counts) {
		op = 0
	}
	if r.Code != fsm.OK {
		counts[op].rejected++
		return
	}
	counts[op].accepted++
	if r.Changed {
		counts[op].changed++
	}
}

func (counts outcomeCounts) write(w io.Writer) {
	for op, n := range counts {
		fmt.Fprintf(w, "%-10s accepted %5d (with a change %5d), rejected %5d\n", fsm.Op(op), n.accepted, n.changed, n.rejected)
	}
}

// runCommands applies one sequence of commands, and returns a transcript of everything that
// must not change. One run in four starts with an earlier schema version and is upgraded on the way.
func (r recording) runCommands(schema uint16, seed uint64, restore restoreSource, counts outcomeCounts) []byte {
	g := &commandGenerator{random: rand.NewPCG(uint64(schema), seed), state: fsm.New(), maxSchema: schema}
	if seed%4 != 0 {
		g.state, _ = fsm.Preview(g.state, fsm.Command{Op: fsm.OpSchema, Version: schema})
	}
	nextCommand := g.next
	clockJumps := []int64{-20_000, 30_000, 300_000}
	if r.hasDeployments() {
		g.state, _ = fsm.Preview(g.state, fsm.Command{Op: fsm.OpSchema, Version: max(schema-1, 1)})
		nextCommand = newDeploymentGenerator(g, restore).next
		clockJumps = append(clockJumps, 25*3600_000) // long enough to delete an expired token
	}
	var out transcript
	now := int64(1_000_000)
	for i := range commandsPerRun {
		now += choose[int64](g, 0, 0, 1, 1, 100, 500, 500, 2000)
		if g.oneIn(100) {
			now += choose(g, clockJumps...)
		}
		c := nextCommand()
		out.printf("command %d: %s", i, c.Op)
		out.addEncodings(fsm.Entry{Schema: uint16(1 + g.below(int(r.schema))), Time: now, Commands: []fsm.Command{c}})

		next, results, err := fsm.Apply(g.state, fsm.Entry{Schema: schema, Time: now, Commands: []fsm.Command{c}})
		if err != nil {
			out.printf("not applied: ErrSchema %t", errors.Is(err, fsm.ErrSchema))
			counts.add(c.Op, fsm.Result{Code: fsm.Mem})
			continue
		}
		g.state = next
		counts.add(c.Op, results[0])
		out.addResult(results[0])
		out.printf("hash %s", next.Hash())

		if i%50 == 49 {
			out.printf("redacted %s, renamed %s", next.Redacted().Hash(), next.Renamed(pseudonym).Hash())
		}
	}
	return out
}

// A transcript is the text from which a digest is computed.
type transcript []byte

func (t *transcript) printf(format string, args ...any) {
	*t = append(fmt.Appendf(*t, format, args...), '\n')
}

func (t *transcript) addResult(r fsm.Result) {
	t.printf("result %s %q %t %q %q %t", r.Code, r.Mess, r.Changed, r.Nodes, r.Balancers, r.Settings)
	for _, e := range r.Events {
		t.printf("event %q %q %q %q %q", e.Op, e.Route, e.Context, e.Alias, e.Detail)
	}
}

// addEncodings adds the encodings of e: plain, after decoding, redacted and with pseudonyms.
func (t *transcript) addEncodings(e fsm.Entry) {
	encoded := t.addEncoding("plain", e)
	if encoded == nil {
		return
	}
	decoded, err := fsm.DecodeEntry(encoded)
	if err != nil {
		t.printf("%v", err)
	} else {
		t.addEncoding("decoded", decoded)
	}
	t.addEncoding("redacted", fsm.OrdinaryValues.Entry(e))
	t.addEncoding("renamed", e.Renamed(pseudonym))
}

// addEncoding adds the length and the checksum of the encoding of e, and returns the encoding. It
// returns nil if e cannot be encoded.
func (t *transcript) addEncoding(label string, e fsm.Entry) []byte {
	encoded, err := fsm.EncodeEntry(e)
	if err != nil {
		t.printf("%s: %v", label, err)
		return nil
	}
	t.printf("%s: %d bytes, %x", label, len(encoded), encoded[len(encoded)-crc32.Size:])
	return encoded
}

func pseudonym(kind, name string) string {
	if name == "" {
		return ""
	}
	return fmt.Sprintf("%s-%x", kind, crc32.ChecksumIEEE([]byte(name)))
}
