package archive

import "iter"

// Pack encodes records into one message for another replica. It stops once the message has reached
// limit bytes, or at the first error.
func Pack(records iter.Seq2[Record, error], limit int) []byte {
	var b []byte
	for r, err := range records {
		if err != nil {
			break
		}
		next, err := r.appendTo(b)
		if err != nil {
			break
		}
		b = next
		if len(b) >= limit {
			break
		}
	}
	return b
}

// Unpack decodes a message produced by Pack.
func Unpack(b []byte) ([]Record, error) {
	var list []Record
	for s := (scanner{b: b}); len(s.b) > 0; {
		r, err := s.readRecord()
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	return list, nil
}
