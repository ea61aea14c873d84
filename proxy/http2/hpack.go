package http2

import "github.com/quorate/quorate/internal/bytesconv"

// decoder decodes HPACK header blocks. It replaces hpack.Decoder, which allocates for each new
// string and keeps two maps per connection (BenchmarkDecoder compares them).
type decoder struct {
	table   dynamicTable
	left    []byte        // undecoded rest of the block
	scratch *stringBuffer // holds the Huffman-decoded strings of the current field
	begun   bool          // a field has been read, so a table size update is no longer allowed
	bad     bool          // a block was malformed, so later blocks cannot be decoded either

	// stateless keeps the dynamic table empty, so that a reference to it is malformed.
	stateless bool

	decodedField // the current field
}

// The strings of a decodedField alias buffers, and are valid only until decoder.next is called again.
type decodedField struct {
	name, value string
	line        string // the result of appendPlainLine, if the dynamic table has it
}

// startBlock prepares d to decode block.
func (d *decoder) startBlock(block []byte, t *stringBuffer) {
	d.left = block
	d.scratch = t
	d.begun = false
}

// next decodes the next field into d.name and d.value. It returns false at the end of the block, or
// if the block is malformed.
func (d *decoder) next() bool {
	for len(d.left) > 0 && !d.bad {
		first := d.left[0]
		if i := int(first) - 0x80 - len(staticTable); i >= 0 && first < 0xff && d.table.at(i, &d.decodedField) {
			d.left, d.begun = d.left[1:], true // an index in one byte, like most fields of a browser's later requests
			return true
		}
		if first&0xe0 == 0x20 {
			n, ok := d.readInt(5)
			d.bad = !ok || d.begun || n > tableSize
			if !d.bad && !d.stateless {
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
				ok = d.lookupIndex(i)
			}
		case first&0x40 != 0:
			if ok = d.readLiteral(6); ok {
				d.table.add(d.name, d.value)
				d.table.at(0, &d.decodedField) // for its line; a field that is too large has emptied the table
			}
		default:
			ok = d.readLiteral(4)
		}
		if ok {
			return true
		}
		d.bad = true
	}
	d.left = nil // even an empty slice keeps its buffer alive
	d.decodedField = decodedField{}
	d.scratch = nil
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
		if ok = d.lookupIndex(i); i >= len(staticTable) {
			d.scratch.b = append(d.scratch.b, d.name...) // copy the name, because adding the new entry may evict the entry that holds it
			d.name = bytesconv.UnsafeString(d.scratch.b)
		}
	}
	if d.line = ""; ok {
		d.value, ok = d.readString()
	}
	return ok
}

// lookupIndex makes entry i of the static and dynamic tables the current field, if there is one.
func (d *decoder) lookupIndex(i int) bool {
	if i >= len(staticTable) {
		return d.table.at(i-len(staticTable), &d.decodedField)
	}
	d.name, d.value = staticTable[i].name, staticTable[i].value
	d.line = ""
	return i > 0
}

// readString decodes a string literal (RFC 7541, section 5.2).
func (d *decoder) readString() (string, bool) {
	if len(d.left) == 0 {
		return "", false
	}
	coded := d.left[0]&0x80 != 0
	n, ok := d.readInt(7)
	if !ok || n > len(d.left) {
		return "", false
	}
	b := d.left[:n]
	d.left = d.left[n:]
	if !coded {
		return bytesconv.UnsafeString(b), true
	}
	from := len(d.scratch.b)
	if !d.scratch.decodeHuffman(b) {
		return "", false
	}
	return bytesconv.UnsafeString(d.scratch.b[from:]), true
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
