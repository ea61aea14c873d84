package wire

// recordTracker follows the TLS record boundaries in the raw input, to detect whether crypto/tls
// has buffered a partial record.
type recordTracker struct {
	header [5]byte // type, version, length (RFC 8446 section 5.1)
	got    uint8   // bytes of the record header read so far
	left   uint16  // bytes remaining in the current record
}

// inRecord reports whether the input so far ends in the middle of a record.
func (r *recordTracker) inRecord() bool { return r.got > 0 || r.left > 0 }

func (r *recordTracker) observe(b []byte) {
	for len(b) > 0 {
		if r.left > 0 {
			n := min(int(r.left), len(b))
			r.left -= uint16(n)
			b = b[n:]
			continue
		}
		n := copy(r.header[r.got:], b)
		r.got += uint8(n)
		b = b[n:]
		if int(r.got) == len(r.header) {
			r.got = 0
			r.left = uint16(r.header[3])<<8 | uint16(r.header[4])
		}
	}
}
