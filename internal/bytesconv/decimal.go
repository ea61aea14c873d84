package bytesconv

import (
	"encoding/binary"
	"math/bits"
	"strconv"
)

// AppendInt is like AppendUint, for a number that is rarely negative.
func AppendInt(to []byte, n int64) []byte {
	if n < 0 {
		to, n = append(to, '-'), -n
	}
	return AppendUint(to, uint64(n))
}

// AppendUint appends n in decimal. It is faster than strconv for the numbers below 10,000 that most requests have.
func AppendUint(to []byte, n uint64) []byte {
	switch small := uint32(n); {
	case n < 10:
		return append(to, '0'+byte(n))
	case n < 100 || n >= 10_000:
		return strconv.AppendUint(to, n, 10)
	case n < 1000:
		return append(to, '0'+byte(small/100), '0'+byte(small/10%10), '0'+byte(small%10))
	default:
		return append(to, '0'+byte(small/1000), '0'+byte(small/100%10), '0'+byte(small/10%10), '0'+byte(small%10))
	}
}

// AppendDigits appends n with leading zeros. The width must suffice for n, and be at most 8. It can
// overwrite eight bytes of the spare capacity.
func AppendDigits(to []byte, n uint32, width int) []byte {
	// Split the number into two groups of four digits, then four of two, then eight of one. Each
	// multiplication and shift divides all groups at once, by 100 and by 10.
	x := uint64(n/10_000) | uint64(n%10_000)<<32
	high := x * 5243 >> 19 & 0x7f_0000_007f
	x = high | (x-high*100)<<16
	high = x * 103 >> 10 & 0xf_000f_000f_000f
	x = high | (x-high*10)<<8
	return binary.LittleEndian.AppendUint64(to, bits.RotateLeft64(x, 8*width)|'0'*ones)[:len(to)+width]
}
