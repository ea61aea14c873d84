package certfile

import "encoding/asn1"

// maxBERDepth limits the recursion for a damaged file. Keystores nest about ten levels deep.
const maxBERDepth = 32

// unmarshalBER is like unmarshalDER, but also accepts indefinite lengths, padded lengths and strings
// in several pieces (ITU-T X.690, section 8).
func unmarshalBER(ber []byte, target any) bool {
	der, _, ok := convertBER(ber, maxBERDepth)
	return ok && unmarshalDER(der, target)
}

// convertBER returns the first element of ber in the form that encoding/asn1 accepts, and the bytes
// that follow it.
func convertBER(ber []byte, depth int) (der, rest []byte, ok bool) {
	const constructed, tagMask, indefinite = 0x20, 0x1f, 0x80
	if len(ber) < 2 || depth == 0 || ber[0]&tagMask == tagMask { // keystores have no tags above 30
		return nil, nil, false
	}
	v := asn1.RawValue{Class: int(ber[0] >> 6), Tag: int(ber[0] & tagMask), IsCompound: ber[0]&constructed != 0}
	content, hasLength := ber[2:], ber[1] != indefinite
	if hasLength {
		if content, rest, ok = cutContent(ber[1:]); !ok {
			return nil, nil, false
		}
	}
	if !v.IsCompound {
		v.Bytes, content = content, nil
	}
	for len(content) > 0 && (hasLength || content[0] != 0) {
		if der, content, ok = convertBER(content, depth-1); !ok {
			return nil, nil, false
		}
		v.Bytes = append(v.Bytes, der...)
	}
	if !hasLength {
		if len(content) < 2 || content[1] != 0 { // the end-of-contents marker
			return nil, nil, false
		}
		rest = content[2:]
	}
	if v.Class == asn1.ClassUniversal && (v.Tag == asn1.TagOctetString || v.Tag == asn1.TagBMPString) {
		v.Bytes, v.IsCompound = joinPieces(v), false
	}
	der, err := asn1.Marshal(v)
	return der, rest, err == nil
}

// cutContent splits data, which starts with a definite length, after that many bytes of content.
func cutContent(data []byte) (content, rest []byte, ok bool) {
	length, data := uint64(data[0]), data[1:]
	if length >= 0x80 {
		size := int(length & 0x7f)
		if size > 8 || size > len(data) {
			return nil, nil, false
		}
		length = 0
		for _, b := range data[:size] {
			length = length<<8 | uint64(b)
		}
		data = data[size:]
	}
	if length > uint64(len(data)) {
		return nil, nil, false
	}
	return data[:length], data[length:], true
}

// joinPieces returns the content of a string whose pieces, if it has any, are in DER.
func joinPieces(v asn1.RawValue) (content []byte) {
	if !v.IsCompound {
		return v.Bytes
	}
	var piece asn1.RawValue
	for rest := v.Bytes; unmarshalDER(rest, &piece); rest = rest[len(piece.FullBytes):] {
		content = append(content, piece.Bytes...)
	}
	return content
}
