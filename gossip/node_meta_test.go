package gossip

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestRecordRoundTrip(t *testing.T) {
	text := rapid.StringN(-1, -1, 120)
	rapid.Check(t, func(t *rapid.T) {
		r := nodeMeta{
			name: text.Draw(t, "name"), clusterID: text.Draw(t, "cluster id"),
			clusterAddress: text.Draw(t, "address"), version: text.Draw(t, "version"),
			ready: rapid.Bool().Draw(t, "ready"),
		}
		b, err := r.encode()
		if err != nil {
			t.Fatal(err)
		}
		// Later versions may append fields.
		got, err := decodeNodeMeta(append(b, 9, 9))
		if err != nil || got != r {
			t.Fatalf("%+v came back as %+v, %v", r, got, err)
		}
		for cut := range b {
			if _, err := decodeNodeMeta(b[:cut]); err == nil {
				t.Fatalf("%d of %d bytes were taken for a record", cut, len(b))
			}
		}
	})
}

func TestRecordLimit(t *testing.T) {
	// The 2-byte header, 4 length bytes and the strings fill the limit exactly.
	r := nodeMeta{name: strings.Repeat("n", 255), clusterID: strings.Repeat("c", 251)}
	b, err := r.encode()
	if err != nil || len(b) != maxMetaSize {
		t.Errorf("got %d bytes, %v, want %d", len(b), err, maxMetaSize)
	}
	if got, err := decodeNodeMeta(b); err != nil || got != r {
		t.Errorf("came back as %+v, %v", got, err)
	}
	r.version = "1"
	if _, err := r.encode(); err == nil {
		t.Error("one byte more was accepted")
	}
}

func FuzzDecode(f *testing.F) {
	b, err := nodeMeta{name: "lb1", clusterID: "c", clusterAddress: "10.0.0.1:7300", version: "0.1.0", ready: true}.encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Add([]byte{recordVersion, 0, 255})
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeNodeMeta(b)
		if err != nil {
			return
		}
		again, err := r.encode()
		if err != nil {
			return // the decoded metadata is too large to be encoded again
		}
		if got, err := decodeNodeMeta(again); err != nil || got != r {
			t.Fatalf("%+v came back as %+v, %v", r, got, err)
		}
	})
}
