package http2

import (
	"bytes"
	"testing"

	"github.com/quorate/quorate/proxy/http1"
	"golang.org/x/net/http2/hpack"
)

// encodeBrowserRequest encodes the fields that a browser sends for subsequent pages of a site.
func encodeBrowserRequest(e *hpack.Encoder, path string) {
	for _, f := range [][2]string{
		{":method", "GET"}, {":scheme", "https"}, {":authority", "shop.example.com"}, {":path", path},
		{"user-agent", "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"},
		{"accept", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"},
		{"accept-language", "en-US,en;q=0.5"}, {"accept-encoding", "gzip, deflate, br, zstd"},
		{"cookie", "JSESSIONID=4B7C2A1E9D8F6053A1B2C3D4E5F60718.app1"}, {"priority", "u=0, i"},
	} {
		e.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
	}
}

// BenchmarkDecoder compares decoder with hpack.Decoder on requests for different pages.
func BenchmarkDecoder(b *testing.B) {
	var out bytes.Buffer
	e := hpack.NewEncoder(&out)
	blocks := make([][]byte, 200)
	for i := range blocks {
		out.Reset()
		encodeBrowserRequest(e, "/shop/item?id="+string(rune('a'+i%26))+string(rune('a'+i/26)))
		blocks[i] = bytes.Clone(out.Bytes())
	}
	b.Run("quorate", func(b *testing.B) {
		b.ReportAllocs()
		d, t := decoder{table: dynamicTable{limit: tableSize}}, &stringBuffer{}
		for i := 0; b.Loop(); i++ {
			if i%len(blocks) == 0 {
				d = decoder{table: dynamicTable{limit: tableSize}}
			}
			for d.startBlock(blocks[i%len(blocks)], t); d.next(); {
			}
			if d.bad {
				b.Fatal("malformed")
			}
		}
	})
	b.Run("hpack", func(b *testing.B) {
		b.ReportAllocs()
		d := hpack.NewDecoder(tableSize, func(hpack.HeaderField) {})
		for i := 0; b.Loop(); i++ {
			if i%len(blocks) == 0 {
				d = hpack.NewDecoder(tableSize, func(hpack.HeaderField) {})
			}
			if _, err := d.Write(blocks[i%len(blocks)]); err != nil || d.Close() != nil {
				b.Fatal(err)
			}
		}
	})
}

func TestEveryStaticNameIsFound(t *testing.T) {
	for i := 15; i < len(staticTable); i++ {
		name := bytes.ToUpper(staticTable[i].name)
		if got := staticNameIndex(name); got != i {
			t.Errorf("%s has index %d, want %d", name, got, i)
		}
		if name[1]++; staticNameIndex(name) != 0 {
			t.Errorf("%s has an index", name)
		}
	}
}

func FuzzPlainLine(f *testing.F) {
	f.Add([]byte("sec-ch-ua"), []byte(`"Chromium";v="143"`))
	f.Add([]byte("-a--z{"), []byte("a\r\nb: c "))
	f.Fuzz(func(t *testing.T, name, value []byte) {
		var fast, plain headerBlock
		if http1.NameOf(name) == http1.Other && fast.appendPlainLine(name, value) {
			if bad := plain.appendLine(name, value); bad != nil || !bytes.Equal(name, bytes.ToLower(name)) {
				t.Fatalf("accepted %q: %q (%v)", name, value, bad)
			}
		}
		if !bytes.Equal(fast.fields, plain.fields) {
			t.Fatalf("got %q, want %q", fast.fields, plain.fields)
		}
	})
}
