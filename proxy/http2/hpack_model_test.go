package http2

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2/hpack"
)

// readBlock decodes a block into "name: value" strings. ok is false if the block is malformed.
func readBlock(d *decoder, block []byte) (fields []string, ok bool) {
	for d.startBlock(block, &stringBuffer{}); d.next(); {
		fields = append(fields, d.name+": "+d.value)
	}
	return fields, !d.bad
}

// The examples are from RFC 7541, appendix C.
func TestDecoderMatchesRFCExamples(t *testing.T) {
	d := &decoder{table: dynamicTable{limit: tableSize}}
	for _, c := range []struct {
		limit  int // start a new dynamic table of this size; 0 keeps the previous case's table
		block  string
		fields []string
		size   int // expected table size
	}{
		{4096, "400a637573746f6d2d6b65790d637573746f6d2d686561646572", []string{"custom-key: custom-header"}, 55},
		{4096, "040c2f73616d706c652f70617468", []string{":path: /sample/path"}, 0},
		{4096, "100870617373776f726406736563726574", []string{"password: secret"}, 0},
		{4096, "82", []string{":method: GET"}, 0},

		{4096, "828684410f7777772e6578616d706c652e636f6d", []string{":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"}, 57},
		{0, "828684be58086e6f2d6361636865", []string{":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com", "cache-control: no-cache"}, 110},
		{0, "828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565",
			[]string{":method: GET", ":scheme: https", ":path: /index.html", ":authority: www.example.com", "custom-key: custom-value"}, 164},

		{4096, "828684418cf1e3c2e5f23a6ba0ab90f4ff", []string{":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"}, 57},
		{0, "828684be5886a8eb10649cbf", []string{":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com", "cache-control: no-cache"}, 110},
		{0, "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
			[]string{":method: GET", ":scheme: https", ":path: /index.html", ":authority: www.example.com", "custom-key: custom-value"}, 164},

		{256, "4803333032580770726976617465611d4d6f6e2c203231204f637420323031332032303a31333a323120474d546e1768747470733a2f2f7777772e6578616d706c652e636f6d",
			[]string{":status: 302", "cache-control: private", "date: Mon, 21 Oct 2013 20:13:21 GMT", "location: https://www.example.com"}, 222},
		{0, "4803333037c1c0bf", []string{":status: 307", "cache-control: private", "date: Mon, 21 Oct 2013 20:13:21 GMT", "location: https://www.example.com"}, 222},
		{0, "88c1611d4d6f6e2c203231204f637420323031332032303a31333a323220474d54c05a04677a69707738666f6f3d4153444a4b48514b425a584f5157454f50495541585157454f49553b206d61782d6167653d333630303b2076657273696f6e3d31",
			[]string{":status: 200", "cache-control: private", "date: Mon, 21 Oct 2013 20:13:22 GMT", "location: https://www.example.com",
				"content-encoding: gzip", "set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1"}, 215},

		{256, "488264025885aec3771a4b6196d07abe941054d444a8200595040b8166e082a62d1bff6e919d29ad171863c78f0b97c8e9ae82ae43d3",
			[]string{":status: 302", "cache-control: private", "date: Mon, 21 Oct 2013 20:13:21 GMT", "location: https://www.example.com"}, 222},
		{0, "4883640effc1c0bf", []string{":status: 307", "cache-control: private", "date: Mon, 21 Oct 2013 20:13:21 GMT", "location: https://www.example.com"}, 222},
		{0, "88c16196d07abe941054d444a8200595040b8166e084a62d1bffc05a839bd9ab77ad94e7821dd7f2e6c7b335dfdfcd5b3960d5af27087f3672c1ab270fb5291f9587316065c003ed4ee5b1063d5007",
			[]string{":status: 200", "cache-control: private", "date: Mon, 21 Oct 2013 20:13:22 GMT", "location: https://www.example.com",
				"content-encoding: gzip", "set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1"}, 215},
	} {
		if c.limit > 0 {
			d = &decoder{table: dynamicTable{limit: c.limit}}
		}
		block, err := hex.DecodeString(c.block)
		if err != nil {
			t.Fatal(err)
		}
		if fields, ok := readBlock(d, block); !ok || !slices.Equal(fields, c.fields) || d.table.size != c.size {
			t.Errorf("%s: %q, %v, a table of %d", c.block, fields, ok, d.table.size)
		}
	}
}

func TestMalformedBlocks(t *testing.T) {
	for name, block := range map[string]string{
		"entry 0":                      "\x80",
		"entry after the last":         "\xbe",
		"name after the last":          "\x7f\x00\x01a",
		"no value":                     "\x01",
		"half a name":                  "\x00\x03ab",
		"half a number":                "\xff\x80",
		"long number":                  "\xff\x80\x80\x80\x80\x01",
		"enormous number":              "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
		"large table":                  "\x3f\xe2\x1f", // table size update to 4097, one above the limit
		"new size after a field":       "\x82\x20",
		"Huffman, end of the text":     "\x01\x84\xff\xff\xff\xff",
		"Huffman, wrong padding":       "\x01\x81\x00",
		"Huffman, more than 7 bits on": "\x01\x82\x1f\xff",
	} {
		d := &decoder{table: dynamicTable{limit: tableSize}}
		if fields, ok := readBlock(d, []byte(block)); ok {
			t.Errorf("%s: %q", name, fields)
		}
		if fields, ok := readBlock(d, []byte{0x82}); ok {
			t.Errorf("%s, then a good block: %q", name, fields)
		}
	}
	d := &decoder{table: dynamicTable{limit: tableSize}}
	if fields, ok := readBlock(d, []byte("\x20\x3f\xe1\x1f\x82")); !ok || len(fields) != 1 { // resize to 0, then to 4096
		t.Errorf("two sizes: %q", fields)
	}
}

// sameAsModel decodes the blocks of one connection with both decoder and hpack.Decoder, and
// compares the results.
func sameAsModel(t *testing.T, blocks [][]byte) {
	t.Helper()
	d := &decoder{table: dynamicTable{limit: tableSize}}
	var want []string
	model := hpack.NewDecoder(tableSize, func(f hpack.HeaderField) { want = append(want, f.Name+": "+f.Value) })
	for i, block := range blocks {
		want = nil
		_, err := model.Write(block)
		if closed := model.Close(); err == nil {
			err = closed
		}
		var got []string
		before := block // tracks the start of the field being decoded
		for d.startBlock(block, &stringBuffer{}); d.next(); before = d.left {
			got = append(got, d.name+": "+d.value)
			if d.line != "" && d.line != string(appendPlainLine(nil, d.name, d.value)) {
				t.Fatalf("%q: %q has the line %q", d.name, d.value, d.line)
			}
		}
		checkTable(t, &d.table)
		if d.bad && ((d.begun && before[0]&0xe0 == 0x20) || longNumber(before)) {
			// Known difference: package hpack accepts longer integers, and also a size update
			// between fields if the table is empty.
			return
		}
		if err != nil && strings.Contains(err.Error(), "MUST occur at the beginning") {
			// Known difference: package hpack accepts only one size update on a non-empty table,
			// although RFC 7541, section 4.2, allows two.
			return
		}
		if d.bad != (err != nil) || !slices.Equal(got, want) {
			t.Fatalf("block %d, %x:\ngot  %q, malformed: %v\nwant %q, %v", i, block, got, d.bad, want, err)
		}
		if d.bad {
			return
		}
	}
}

// longNumber reports whether b may contain an integer with more than four continuation bytes.
func longNumber(b []byte) bool {
	row := 0
	for _, c := range b {
		if row++; c < 0x80 {
			row = 0
		}
		if row == 4 {
			return true
		}
	}
	return false
}

func checkTable(t *testing.T, d *dynamicTable) {
	t.Helper()
	size := 0
	for i := range len(d.list) - d.first {
		var f decodedField
		if !d.at(i, &f) {
			t.Fatalf("entry %d is missing", i)
		}
		size += len(f.name) + len(f.value) + entryOverhead
	}
	if size != d.size || size > d.limit || cap(d.data) > 4*tableSize || len(d.list) > 2*tableSize/entryOverhead+1 {
		t.Fatalf("a table of %d, counted as %d, limit %d; %d bytes of text, %d entries", size, d.size, d.limit, cap(d.data), len(d.list))
	}
}

// The decoder must agree with hpack.Decoder over long connections with fields of all sizes. The
// blocks come from a real encoder, and some also contain random table indexes.
func TestDecoderMatchesReferenceDecoder(t *testing.T) {
	testenv.SkipIfShort(t)
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		var out bytes.Buffer
		e := hpack.NewEncoder(&out)
		var blocks [][]byte
		text := func() string {
			return strings.Repeat(string(rune('a'+r.IntN(26))), []int{0, 1, r.IntN(40), r.IntN(300), r.IntN(5000)}[r.IntN(5)])
		}
		for range 60 {
			out.Reset()
			if r.IntN(10) == 0 {
				e.SetMaxDynamicTableSize(uint32(r.IntN(tableSize + 1)))
			}
			for range r.IntN(20) {
				e.WriteField(hpack.HeaderField{Name: "n" + string(rune('H'+r.IntN(50))), Value: text(), Sensitive: r.IntN(10) == 0})
			}
			if seed%2 == 1 { // add random indexed fields and indexed names
				b := out.Bytes()
				for range r.IntN(5) {
					b = appendInt(b, 0x80, 7, 1+r.IntN(70))
					b = appendInt(b, 0x40, 6, r.IntN(70))
					if b[len(b)-1] == 0x40 {
						b = append(b, 1, 'x')
					}
					value := text()
					b = append(appendInt(b, 0, 7, len(value)), value...)
				}
				out = *bytes.NewBuffer(b)
			}
			blocks = append(blocks, bytes.Clone(out.Bytes()))
		}
		sameAsModel(t, blocks)
	}
}

// FuzzDecoder compares the two decoders on arbitrary blocks, each prefixed with a length byte.
func FuzzDecoder(f *testing.F) {
	f.Add([]byte("\x03\x82\x86\x84\x0b\x41\x03a.b\x40\x01c\x02de\x02\xbe\xbf"))
	f.Add([]byte("\x05\x3f\x01\x40\x00\x00\x08\x20\x3f\xe1\x1f\x82\x50\x01a"))
	f.Add([]byte("\x12\x82\x86\x84\x41\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff\x04\x7e\x00\xbe\xbf"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var blocks [][]byte
		for len(b) > 0 {
			n := min(int(b[0]), len(b)-1)
			blocks = append(blocks, b[1:1+n])
			b = b[1+n:]
		}
		sameAsModel(t, blocks)
	})
}
