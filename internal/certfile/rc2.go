package certfile

import (
	"crypto/cipher"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
)

// rc2Key is an expanded key of RC2 (RFC 2268), with which Java 8, OpenSSL 1 and Bouncy Castle
// encrypt the certificates in a keystore. The standard library lacks this cipher.
type rc2Key [64]uint16

// rc2Table is PITABLE of RFC 2268, section 2.
var rc2Table, _ = hex.DecodeString("" +
	"d978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2" +
	"179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82" +
	"54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626" +
	"6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7" +
	"08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ec" +
	"c2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731" +
	"2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9" +
	"0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad")

// newRC2 expands a key of 1 to 128 bytes, all of whose bits are effective.
func newRC2(key []byte) (cipher.Block, error) {
	var expanded [128]byte
	n := copy(expanded[:], key)
	for i := n; i < 128; i++ {
		expanded[i] = rc2Table[expanded[i-1]+expanded[i-n]]
	}
	expanded[128-n] = rc2Table[expanded[128-n]]
	for i := 127 - n; i >= 0; i-- {
		expanded[i] = rc2Table[expanded[i+1]^expanded[i+n]]
	}
	k := new(rc2Key)
	_, err := binary.Decode(expanded[:], binary.LittleEndian, k[:])
	return k, err
}

func (*rc2Key) BlockSize() int { return 8 }

func (*rc2Key) Encrypt(_, _ []byte) { panic("RC2 is only for reading existing keystores") }

// Decrypt reverses the 16 mixing rounds, and the mashing rounds after the 5th and the 11th.
func (k *rc2Key) Decrypt(dst, src []byte) {
	var r [4]uint16
	binary.Decode(src, binary.LittleEndian, r[:])
	for round := 15; round >= 0; round-- {
		for i := 3; i >= 0; i-- {
			a, b, c := r[(i+3)%4], r[(i+2)%4], r[(i+1)%4]
			r[i] = bits.RotateLeft16(r[i], -[4]int{1, 2, 3, 5}[i]) - k[4*round+i] - a&b - c&^a
		}
		if round == 11 || round == 5 {
			for i := 3; i >= 0; i-- {
				r[i] -= k[r[(i+3)%4]%64]
			}
		}
	}
	binary.Encode(dst, binary.LittleEndian, r[:])
}
