package textfile

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"hash"
	"strings"
)

const supportedKeyTypes = "supported types are RSA, ECDSA (P-256, P-384, P-521) and Ed25519"

// keyBlock returns the first private key block of the file, or nil.
func (f *pemFile) keyBlock() *pem.Block {
	for _, b := range f.decodeBlocks() {
		if isPrivateKey(b) {
			return b
		}
	}
	return nil
}

// privateKey returns the first private key of the file, decrypted if necessary, or ErrNoKey.
func (f *pemFile) privateKey(pw password) (crypto.Signer, error) {
	block := f.keyBlock()
	if block == nil {
		if err := f.checkDamage(); err != nil {
			return nil, err
		}
		return nil, ErrNoKey
	}
	pkcs8, legacy := block.Type == "ENCRYPTED PRIVATE KEY", strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED")
	der, err := block.Bytes, error(nil)
	switch {
	case block.Type == "OPENSSH PRIVATE KEY":
		return nil, &PEMError{f.name, "contains an OpenSSH key, not a TLS private key", "use the key with which the certificate was requested"}
	case (pkcs8 || legacy) && pw.file == "":
		return nil, pw.rejectedBy(f, "an encrypted private key")
	case pkcs8:
		der, err = decryptPKCS8(der, pw.text)
	case legacy:
		//lint:ignore SA1019 The padding oracle of RFC 1423 does not apply to a local file that is read once.
		der, err = x509.DecryptPEMBlock(block, []byte(pw.text))
	}
	if err != nil && !errors.Is(err, x509.IncorrectPasswordError) {
		return nil, &PEMError{f.name, "contains a private key whose encryption is damaged or unsupported",
			"encrypt it again: " + f.command("openssl pkey -aes256 -in", "-out", "key.pem")}
	}
	if key := parseKey(der); key != nil {
		return key, nil
	}
	// A wrong password yields random bytes, which practically never form an ASN.1 sequence.
	if _, err := asn1.Unmarshal(der, new([]asn1.RawValue)); err != nil && (pkcs8 || legacy) {
		return nil, pw.rejectedBy(f, "an encrypted private key")
	}
	return nil, &PEMError{f.name, "contains an invalid or unsupported private key", supportedKeyTypes}
}

// parseKey parses a private key in one of the encodings that crypto/tls accepts, or returns nil.
func parseKey(der []byte) crypto.Signer {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key
	}
	key, _ := x509.ParsePKCS8PrivateKey(der)
	signer, _ := key.(crypto.Signer)
	return signer
}

// Algorithms of PBES2 (RFC 8018, appendix B), by object identifier.
const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
)

var pbkdf2Hashes = map[string]func() hash.Hash{
	"":                    sha1.New, // the default
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.8":  sha256.New224,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
}

var cbcCiphers = map[string]struct {
	keySize int
	create  func(key []byte) (cipher.Block, error)
}{
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher}, // the default of openssl req
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
}

// maxIterations keeps a damaged iteration count from blocking a start or a reload for hours.
const maxIterations = 10_000_000

var errUnsupportedEncryption = errors.New("unsupported encryption")

// decryptPKCS8 decrypts an EncryptedPrivateKeyInfo (RFC 5958, section 3). The result keeps its
// padding, which the key parsers ignore, and is random if the password is wrong.
func decryptPKCS8(der []byte, password string) ([]byte, error) {
	var info struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	var scheme struct{ KDF, Cipher pkix.AlgorithmIdentifier }
	var kdf struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if !unmarshalDER(der, &info) {
		return nil, errUnsupportedEncryption
	}
	if info.Algorithm.Algorithm.String() != oidPBES2 {
		if !unmarshalDER(info.Algorithm.Parameters.FullBytes, &kdf) || kdf.Iterations > maxIterations {
			return nil, errUnsupportedEncryption
		}
		return decryptWithPKCS12Scheme(der, password)
	}
	if !unmarshalDER(info.Algorithm.Parameters.FullBytes, &scheme) || scheme.KDF.Algorithm.String() != oidPBKDF2 ||
		!unmarshalDER(scheme.KDF.Parameters.FullBytes, &kdf) || kdf.Iterations > maxIterations {
		return nil, errUnsupportedEncryption
	}
	newHash, cbc, iv := pbkdf2Hashes[kdf.PRF.Algorithm.String()], cbcCiphers[scheme.Cipher.Algorithm.String()], scheme.Cipher.Parameters.Bytes
	if newHash == nil || cbc.create == nil {
		return nil, errUnsupportedEncryption
	}
	key, err := pbkdf2.Key(newHash, password, kdf.Salt, kdf.Iterations, cbc.keySize)
	if err != nil {
		return nil, err
	}
	block, err := cbc.create(key)
	if err != nil || len(iv) != block.BlockSize() || len(info.Data)%len(iv) != 0 {
		return nil, errUnsupportedEncryption
	}
	plain := make([]byte, len(info.Data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, info.Data)
	return plain, nil
}

// unmarshalDER reports whether der starts with a value that fits the target.
func unmarshalDER(der []byte, target any) bool {
	_, err := asn1.Unmarshal(der, target)
	return err == nil
}
