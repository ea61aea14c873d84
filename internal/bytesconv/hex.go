package bytesconv

import "encoding/binary"

// AppendHex appends v as 16 lowercase hexadecimal digits. It converts eight digits at a time.
func AppendHex(to []byte, v uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(to, hexDigits(v>>32)), hexDigits(v&(1<<32-1)))
}

func hexDigits(v uint64) uint64 {
	v = (v | v<<16) & 0x0000ffff0000ffff
	v = (v | v<<8) & 0x00ff00ff00ff00ff
	v = (v | v<<4) & (0x0f * ones)
	letters := (v + 6*ones) >> 4 & ones
	return v + '0'*ones + letters*('a'-'9'-1)
}
