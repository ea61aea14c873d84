package http2

import (
	"slices"

	"golang.org/x/net/http2/hpack"
)

// stringBuffer holds decoded strings. It is an io.Writer for package hpack.
type stringBuffer struct{ b []byte }

func (t *stringBuffer) Write(b []byte) (int, error) {
	t.b = append(t.b, b...)
	return len(b), nil
}

// maxShortCode is the length in bits of the longest code in shortCodes. It covers the usual characters of
// URLs, dates and Base64.
const maxShortCode = 11

// shortCodes maps the next bits of the input to the code that they start with. The length is 0 for a longer code.
var shortCodes = func() (table [1 << maxShortCode]struct{ symbol, length byte }) {
	for c := range byte(128) {
		coded := hpack.AppendHuffmanString(nil, string(slices.Repeat([]byte{c}, 8))) // a byte for each bit of the code
		if spare := maxShortCode - len(coded); spare >= 0 {
			first := (int(coded[0])<<8 | int(coded[1])) >> (16 - len(coded)) << spare
			for i := first; i < first+1<<spare; i++ {
				table[i].symbol, table[i].length = c, byte(len(coded))
			}
		}
	}
	return table
}()

// decodeHuffman appends the decoded form of a string (RFC 7541, section 5.2), and reports whether it was valid. It
// leaves a string with a longer code or with invalid padding to package hpack, which takes twice as long.
func (t *stringBuffer) decodeHuffman(coded []byte) bool {
	to, next := t.b, 0
	var pending uint64 // the next count bits of the input, in the highest bits
	var count byte
	for {
		if count < maxShortCode {
			for ; count <= 56 && next < len(coded); next++ {
				pending |= uint64(coded[next]) << ((56 - count) & 63)
				count += 8
			}
		}
		code := shortCodes[pending>>(64-maxShortCode)]
		if code.length == 0 || code.length > count {
			break
		}
		to = append(to, code.symbol)
		pending <<= code.length & 63
		count -= code.length
	}
	if count < 8 && pending == ^(^uint64(0)>>count) { // only padding is left
		t.b = to
		return true
	}
	_, err := hpack.HuffmanDecode(t, coded)
	return err == nil
}
