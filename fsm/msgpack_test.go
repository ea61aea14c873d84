package fsm

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

func TestEncodingIsShortestOnBothSidesOfEachBoundary(t *testing.T) {
	want := func(what string, n int64, own func(*canonical.Writer), reference func(*msgpack.Encoder) error) {
		t.Helper()
		var w canonical.Writer
		var b bytes.Buffer
		own(&w)
		err := reference(msgpack.NewEncoder(&b))
		if err != nil || !bytes.Equal(w.Buffer, b.Bytes()) {
			t.Errorf("%s %d: got %.9x, want %.9x; %v", what, n, w.Buffer, b.Bytes(), err)
		}
	}
	for _, bits := range []int{0, 4, 5, 7, 8, 15, 16, 31, 32} {
		for _, n := range []int64{1<<bits - 1, 1 << bits, -1 << bits, -1<<bits - 1} {
			want("integer", n, func(w *canonical.Writer) { w.Int(n) }, func(e *msgpack.Encoder) error { return e.EncodeInt(n) })
			if n < 0 || bits > 16 {
				continue
			}
			text := strings.Repeat("x", int(n))
			want("string", n, func(w *canonical.Writer) { w.Str(text) }, func(e *msgpack.Encoder) error { return e.EncodeString(text) })
			want("array", n, func(w *canonical.Writer) { w.Array(int(n)) }, func(e *msgpack.Encoder) error { return e.EncodeArrayLen(int(n)) })
		}
	}
}

func TestReaderRejectsValuesOutsideTheirBounds(t *testing.T) {
	upTo := func(r *canonical.Reader) { r.ArrayWithUpTo(2, 1) }
	bounded := func(r *canonical.Reader) { r.BoundedInt(5) }
	for _, c := range []struct {
		encoded string
		read    func(*canonical.Reader)
		valid   bool
	}{
		{"\x91", upTo, false}, {"\x92", upTo, true}, {"\x93", upTo, true}, {"\x94", upTo, false}, {"\xc0", upTo, false},
		{"\xff", bounded, false}, {"\x00", bounded, true}, {"\x05", bounded, true}, {"\x06", bounded, false},
		{"\x00\x00", bounded, false},
		{"\x91", func(r *canonical.Reader) { r.Array(2) }, false},
		{"\xc0", func(r *canonical.Reader) { r.ArrayLen() }, false},
		{"\xc4\x01a", func(r *canonical.Reader) { r.Bytes(make([]byte, 2)) }, false},
	} {
		err := canonical.DecodeExactly([]byte(c.encoded), c.read)
		if (c.valid && err != nil) || (!c.valid && !errors.Is(err, canonical.ErrNotCanonical)) {
			t.Errorf("%x: got %v", c.encoded, err)
		}
	}
}

func TestEntryIsValidUpToItsSizeLimit(t *testing.T) {
	encode := func(page int) ([]byte, error) {
		return EncodeEntry(Entry{Schema: SchemaVersion, Commands: []Command{{Op: OpHold, Page: textOfLength(page)}}})
	}
	sample, _ := encode(1 << 16)
	longest := MaxEntryBytes - (len(sample) - 1<<16)
	b, err := encode(longest)
	if err == nil {
		_, err = DecodeEntry(b)
	}
	if err != nil || len(b) != MaxEntryBytes {
		t.Errorf("got %d bytes and %v", len(b), err)
	}
	_, err = encode(longest + 1)
	if !errors.Is(err, ErrTooLarge) {
		t.Errorf("one more byte: got %v", err)
	}
}

func TestForwardedCommandKeepsOnlyTheRecordOfItsOperation(t *testing.T) {
	acme, rollout, token := &ACMERecord{Host: "a"}, &Rollout{Path: "/a"}, &Token{Name: "a"}
	for _, want := range []Command{
		{Op: OpHold, Page: "a"}, {Op: OpTick, Page: "a"}, ForgetHosts("a"),
		{Op: OpACME, ACME: acme}, {Op: OpRollout, Rollout: rollout}, {Op: OpToken, Token: token},
		{Op: OpHold}, {Op: OpACME}, {Op: OpRollout}, {Op: OpToken}, {Op: OpForgetHosts},
	} {
		sent := want
		if want.Op != OpACME {
			sent.ACME = acme
		}
		if want.Op != OpRollout {
			sent.Rollout = rollout
		}
		if want.Op != OpToken {
			sent.Token = token
		}
		var got Command
		b, err := msgpack.Marshal(&sent)
		if err == nil {
			err = msgpack.Unmarshal(b, &got)
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and %v, want %+v", got, err, want)
		}
	}
}

func setApplicationCommand(a Application) Command {
	settings := DefaultSettings()
	settings.Applications = []Application{a}
	return Command{Op: OpSettings, Settings: &settings}
}

func TestEachFeatureWaitsForExactlyItsSchemaVersion(t *testing.T) {
	for _, c := range []struct {
		since   uint16
		command Command
	}{
		{1, Command{Op: OpDrain}},
		{1, Command{Op: OpStatus, Load: 1}},
		{1, configWith(func(*NodeConfig) {})},
		{3, Command{Op: OpHold, Page: "x"}},
		{3, configWith(func(c *NodeConfig) { c.Fixed = true })},
		{3, setRulesCommand(Rule{PathPrefix: "/a*", Action: "reject"})},
		{3, setRulesCommand(Rule{Hosts: []string{"*"}, Action: "reject"})},
		{4, Command{Op: OpForget}},
		{4, Command{Op: OpOutage}},
		{4, Command{Op: OpAssign}},
		{4, Command{Op: OpACME}},
		{4, Command{Op: OpWeight}},
		{5, Command{Op: OpRollout}},
		{5, Command{Op: OpToken}},
		{5, Command{Op: OpHold, Load: 1}},
		{5, configWith(func(c *NodeConfig) { c.KeepsBalancer = true })},
		{6, Command{Op: OpRememberHosts}},
		{6, Command{Op: OpForgetHosts}},
		{10, configWith(func(c *NodeConfig) { c.Type = TypeTCP })},
		{10, Command{Op: OpRollout, Rollout: &Rollout{Unnamed: true, ByListedNames: true}}},
		{10, Command{Op: OpDrain, marks: commandMarks{idle: 1}}},
		{10, Command{Op: OpHold, marks: commandMarks{isByTeam: true}}},
		{11, configWith(func(c *NodeConfig) { c.Unlisted = true })},
		{11, setApplicationCommand(Application{Context: "/", HashesClient: true})},
		{11, setApplicationCommand(Application{Context: "/tcp:db", ConnectCheck: true})},
	} {
		for version := uint16(1); version <= SchemaVersion; version++ {
			if why := raisedState(t, version).NotYet(&c.command); (why == "") != (version >= c.since) {
				t.Errorf("%s since schema %d, in schema %d: got %q", c.command.Op, c.since, version, why)
			}
		}
	}
}
