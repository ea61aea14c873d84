package http2

import (
	"bytes"
	"fmt"
	"testing"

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
		name := bytes.ToUpper([]byte(staticTable[i].name))
		if got := staticNameIndex(name); got != i {
			t.Errorf("%s has index %d, want %d", name, got, i)
		}
		if name[1]++; staticNameIndex(name) != 0 {
			t.Errorf("%s has an index", name)
		}
	}
}

// A field from the dynamic table has the same effect as a literal, whether or not the table has its line.
func FuzzPlainLine(f *testing.F) {
	for _, name := range []string{"", "sec-ch-ua", "-a--z", "z{", "Upper", "priority", "sec-websocket-key", "te", "connection", "trailer"} {
		for _, value := range []string{"", "u=1", " a", "a\r\nb: c"} {
			f.Add(name, value)
		}
	}
	for _, e := range staticTable {
		f.Add(e.name, "1")
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		var indexed decodedField
		table := dynamicTable{limit: tableSize}
		if table.add(name, value); !table.at(0, &indexed) {
			return // larger than the table
		}
		effect := func(f decodedField) string {
			h := getHeaderBlock(1 << 20)
			h.setSingle(protocol, "websocket")
			bad := h.addField(&f)
			return fmt.Sprint(f.name, f.value, bad, h)
		}
		if got, want := effect(indexed), effect(decodedField{name: name, value: value}); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

func checkHuffman(t *testing.T, coded []byte) {
	got := stringBuffer{[]byte("x")}
	want, err := hpack.HuffmanDecodeToString(coded)
	if ok := got.decodeHuffman(coded); ok != (err == nil) || (ok && string(got.b) != "x"+want) {
		t.Fatalf("%x: got %q, %t, want %q, %v", coded, got.b, ok, want, err)
	}
}

func TestHuffmanDecodingMatchesReferenceForAllPairs(t *testing.T) {
	for n := range 1 << 16 {
		pair := []byte{byte(n), byte(n >> 8)}
		checkHuffman(t, pair)
		checkHuffman(t, hpack.AppendHuffmanString(nil, "/orders/list?a"[:n%15]+string(pair)))
	}
}

func FuzzHuffman(f *testing.F) {
	f.Add([]byte("/orders/list?page=2&sort=date"))
	f.Fuzz(func(t *testing.T, b []byte) {
		checkHuffman(t, b)
		checkHuffman(t, hpack.AppendHuffmanString(nil, string(b)))
	})
}
