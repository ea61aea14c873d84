package certfile

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"
)

// The password-based schemes of RFC 8018, by object identifier.
const (
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBMAC1 = "1.2.840.113549.1.5.14"
)

var hmacHashes = map[string]func() hash.Hash{
	"":                    sha1.New, // the default
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.8":  sha256.New224,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
}

var digestHashes = map[string]func() hash.Hash{
	"1.3.14.3.2.26":          sha1.New,
	"2.16.840.1.101.3.4.2.1": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384,
	"2.16.840.1.101.3.4.2.3": sha512.New,
	"2.16.840.1.101.3.4.2.4": sha256.New224,
}

type cbcCipher struct {
	keySize int
	create  func(key []byte) (cipher.Block, error)
}

var pbes2Ciphers = map[string]cbcCipher{
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher}, // the default of openssl req
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
}

// pkcs12Ciphers has the legacy schemes of RFC 7292, appendix C.
var pkcs12Ciphers = map[string]cbcCipher{
	"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher},
	"1.2.840.113549.1.12.1.5": {16, newRC2},
	"1.2.840.113549.1.12.1.6": {5, newRC2},
}

// maxIterations keeps a damaged iteration count from blocking a start or a reload for hours. It is
// a variable so that the fuzz test can lower it.
var maxIterations = 10_000_000

var errDamaged = errors.New("its structure is damaged")

func unsupportedError(a pkix.AlgorithmIdentifier) error {
	return fmt.Errorf("the algorithm %s or its parameters are not supported", a.Algorithm)
}

// A passphrase is a password in the encodings that the schemes use.
type passphrase struct {
	text string // for PBKDF2
	bmp  []byte // for the key derivation of PKCS#12: UTF-16 with a terminator
}

func newPassphrase(text string) passphrase {
	bmp, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(text+"\x00")))
	return passphrase{text, bmp}
}

// decryptPKCS8 decrypts an EncryptedPrivateKeyInfo (RFC 5958, section 3).
func (p passphrase) decryptPKCS8(der []byte) ([]byte, error) {
	var info struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	if !unmarshalDER(der, &info) {
		return nil, errDamaged
	}
	return p.decrypt(info.Algorithm, info.Data)
}

// decrypt returns the plaintext with its padding, which the ASN.1 parsers ignore. The result is
// random if the password is wrong.
func (p passphrase) decrypt(a pkix.AlgorithmIdentifier, data []byte) ([]byte, error) {
	var key, iv []byte
	var scheme struct{ KDF, Cipher pkix.AlgorithmIdentifier }
	var legacy struct {
		Salt       []byte
		Iterations int
	}
	cbc, isLegacy := pkcs12Ciphers[a.Algorithm.String()]
	if isLegacy && unmarshalDER(a.Parameters.FullBytes, &legacy) {
		key = p.derivePKCS12(sha1.New, purposeKey, legacy.Salt, legacy.Iterations, cbc.keySize)
		iv = p.derivePKCS12(sha1.New, purposeIV, legacy.Salt, legacy.Iterations, des.BlockSize)
	} else if a.Algorithm.String() == oidPBES2 && unmarshalDER(a.Parameters.FullBytes, &scheme) {
		if cbc = pbes2Ciphers[scheme.Cipher.Algorithm.String()]; cbc.create == nil {
			return nil, unsupportedError(scheme.Cipher)
		}
		key, iv = p.derivePBKDF2(scheme.KDF, cbc.keySize), scheme.Cipher.Parameters.Bytes
	}
	if key == nil {
		return nil, unsupportedError(a)
	}
	block, err := cbc.create(key)
	if err != nil || len(iv) != block.BlockSize() || len(data)%len(iv) != 0 {
		return nil, errDamaged
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	return plain, nil
}

// macData is the integrity check of a keystore (RFC 7292, section 4, and RFC 9579).
type macData struct {
	Digest struct {
		Algorithm pkix.AlgorithmIdentifier
		Value     []byte
	}
	Salt       []byte
	Iterations int `asn1:"optional,default:1"`
}

// verifyMAC reports whether m authenticates the content with this password.
func (p passphrase) verifyMAC(m macData, content []byte) (bool, error) {
	var key []byte
	var scheme struct{ KDF, MAC pkix.AlgorithmIdentifier }
	a := m.Digest.Algorithm
	newHash := digestHashes[a.Algorithm.String()]
	if newHash != nil {
		key = p.derivePKCS12(newHash, purposeMAC, m.Salt, m.Iterations, newHash().Size())
	} else if a.Algorithm.String() == oidPBMAC1 && unmarshalDER(a.Parameters.FullBytes, &scheme) {
		key, newHash = p.derivePBKDF2(scheme.KDF, 0), hmacHashes[scheme.MAC.Algorithm.String()]
	}
	if key == nil || newHash == nil {
		return false, unsupportedError(a)
	}
	mac := hmac.New(newHash, key)
	mac.Write(content)
	return hmac.Equal(mac.Sum(nil), m.Digest.Value), nil
}

// derivePBKDF2 returns a key of the given size, or of the size in the parameters if that is 0. It
// returns nil for other functions and unsupported parameters.
func (p passphrase) derivePBKDF2(a pkix.AlgorithmIdentifier, size int) []byte {
	const minMACKeySize, maxMACKeySize = 20, 128
	var kdf struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if a.Algorithm.String() != oidPBKDF2 || !unmarshalDER(a.Parameters.FullBytes, &kdf) || kdf.Iterations > maxIterations {
		return nil
	}
	if size == 0 && kdf.KeyLength >= minMACKeySize && kdf.KeyLength <= maxMACKeySize {
		size = kdf.KeyLength
	}
	newHash := hmacHashes[kdf.PRF.Algorithm.String()]
	if newHash == nil || size == 0 {
		return nil
	}
	key, _ := pbkdf2.Key(newHash, p.text, kdf.Salt, kdf.Iterations, size)
	return key
}

// The purposes of the bytes from derivePKCS12.
const (
	purposeKey = 1 + iota
	purposeIV
	purposeMAC
)

// derivePKCS12 implements RFC 7292, appendix B.2. It returns nil for too many iterations.
func (p passphrase) derivePKCS12(newHash func() hash.Hash, purpose byte, salt []byte, iterations, size int) (key []byte) {
	if iterations > maxIterations {
		return nil
	}
	h := newHash()
	blockSize := h.BlockSize()
	fillBlocks := func(b []byte) []byte {
		n := (len(b) + blockSize - 1) / blockSize * blockSize
		return bytes.Repeat(b, n/max(len(b), 1)+1)[:n]
	}
	input := slices.Concat(fillBlocks([]byte{purpose}), fillBlocks(salt), fillBlocks(p.bmp))
	for len(key) < size {
		digest := slices.Clone(input)
		for range max(iterations, 1) {
			h.Reset()
			h.Write(digest)
			digest = h.Sum(digest[:0])
		}
		key = append(key, digest...)
		addend := fillBlocks(digest)
		for block := range slices.Chunk(input[blockSize:], blockSize) { // block += addend + 1
			for i, sum := blockSize-1, 1; i >= 0; i, sum = i-1, sum>>8 {
				sum += int(block[i]) + int(addend[i])
				block[i] = byte(sum)
			}
		}
	}
	return key[:size]
}
