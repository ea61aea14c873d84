package loopdetect

import (
	"math/bits"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/internal/bytesconv"
)

// PassedSize is the length of a Quorate-Passed header value, in bytes.
const PassedSize = 16 + 1 + 16

// AppendPassed appends the Quorate-Passed header value for a request to a worker.
func AppendPassed(to []byte, cluster, host, target, worker, method string) []byte {
	h := xxhash.Sum64String(host)
	for _, s := range [...]string{target, worker, method} {
		h = bits.RotateLeft64(h, 21) ^ xxhash.Sum64String(s)
	}
	return bytesconv.AppendHex(append(append(to, cluster...), '-'), h)
}
