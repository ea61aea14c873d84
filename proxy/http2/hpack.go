package http2

import "golang.org/x/net/http2/hpack"

// decoder decodes HPACK header blocks. It replaces hpack.Decoder, which allocates for each new
// string and keeps two maps per connection (BenchmarkDecoder compares them). Only the Huffman
// decoding of package hpack is used.
type decoder struct {
	table   dynamicTable
	left    []byte        // undecoded rest of the block
	scratch *stringBuffer // holds the Huffman-decoded strings of the current field
	begun   bool          // a field has been read, so a table size update is no longer allowed
	bad     bool          // a block was malformed, so later blocks cannot be decoded either

	name, value []byte // the current field; valid until the next method is called again
}

// stringBuffer is the io.Writer to which package hpack writes decoded strings.
type stringBuffer struct{ b []byte }

func (t *stringBuffer) Write(b []byte) (int, error) {
	t.b = append(t.b, b...)
	return len(b), nil
}

// startBlock prepares d to decode block.
func (d *decoder) startBlock(block []byte, t *stringBuffer) {
	d.left, d.scratch, d.begun = block, t, false
}

// next decodes the next field into d.name and d.value. It returns false at the end of the block, or
// if the block is malformed.
func (d *decoder) next() bool {
	for len(d.left) > 0 && !d.bad {
		first := d.left[0]
		if first > 0x80 && first < 0xff { // an index in one byte, like most fields of a browser's later requests
			var ok bool
			if d.name, d.value, ok = d.lookupIndex(int(first & 0x7f)); ok {
				d.left, d.begun = d.left[1:], true
				return true
			}
		}
		if first&0xe0 == 0x20 {
			n, ok := d.readInt(5)
			d.bad = !ok || d.begun || n > tableSize
			if !d.bad {
				d.table.resize(n)
			}
			continue
		}
		d.begun = true
		d.scratch.b = d.scratch.b[:0]
		var ok bool
		switch {
		case first&0x80 != 0:
			var i int
			if i, ok = d.readInt(7); ok {
				d.name, d.value, ok = d.lookupIndex(i)
			}
		case first&0x40 != 0:
			if ok = d.readLiteral(6); ok {
				d.table.add(d.name, d.value)
			}
		default:
			ok = d.readLiteral(4)
		}
		if ok {
			return true
		}
		d.bad = true
	}
	d.left, d.name, d.value, d.scratch = nil, nil, nil, nil // even an empty slice keeps its buffer alive
	return false
}

// readLiteral decodes a field with a literal value and a literal or indexed name (RFC 7541, section
// 6.2).
func (d *decoder) readLiteral(prefix uint) (ok bool) {
	i, ok := d.readInt(prefix)
	switch {
	case !ok:
		return false
	case i == 0:
		d.name, ok = d.readString()
	default:
		if d.name, _, ok = d.lookupIndex(i); i >= len(staticTable) {
			d.scratch.Write(d.name) // copy the name, because adding the new entry may evict the entry that holds it
			d.name = d.scratch.b
		}
	}
	if ok {
		d.value, ok = d.readString()
	}
	return ok
}

func (d *decoder) lookupIndex(i int) (name, value []byte, ok bool) {
	switch {
	case i == 0:
		return nil, nil, false
	case i < len(staticTable):
		return staticTable[i].name, staticTable[i].value, true
	}
	return d.table.at(i - len(staticTable))
}

// readString decodes a string literal (RFC 7541, section 5.2).
func (d *decoder) readString() ([]byte, bool) {
	if len(d.left) == 0 {
		return nil, false
	}
	coded := d.left[0]&0x80 != 0
	n, ok := d.readInt(7)
	if !ok || n > len(d.left) {
		return nil, false
	}
	b := d.left[:n]
	d.left = d.left[n:]
	if !coded {
		return b, true
	}
	from := len(d.scratch.b)
	if _, err := hpack.HuffmanDecode(d.scratch, b); err != nil {
		return nil, false
	}
	return d.scratch.b[from:], true
}

// readInt decodes an integer with a prefix of the given number of bits (RFC 7541, section 5.1). It
// rejects integers with more than four continuation bytes.
func (d *decoder) readInt(prefix uint) (int, bool) {
	most := 1<<prefix - 1
	n := int(d.left[0]) & most
	d.left = d.left[1:]
	if n < most {
		return n, true
	}
	for shift := 0; shift < 28; shift += 7 {
		if len(d.left) == 0 {
			return 0, false
		}
		b := d.left[0]
		d.left = d.left[1:]
		n += int(b&0x7f) << shift
		if b&0x80 == 0 {
			return n, true
		}
	}
	return 0, false
}

// appendInt appends n as an HPACK integer with a prefix of the given number of bits. The argument
// named first supplies the high bits of the first byte.
func appendInt(to []byte, first byte, prefix uint, n int) []byte {
	most := 1<<prefix - 1
	if n < most {
		return append(to, first|byte(n))
	}
	to = append(to, first|byte(most))
	for n -= most; n >= 0x80; n >>= 7 {
		to = append(to, byte(n)|0x80)
	}
	return append(to, byte(n))
}
