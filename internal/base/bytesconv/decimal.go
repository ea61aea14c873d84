package bytesconv

import "strconv"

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
