package htpasswd

import (
	"bytes"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"regexp"
	"strconv"

	"golang.org/x/crypto/bcrypt"
)

// Limits on the cost of one hash. Each corresponds to several seconds of CPU time.
const (
	maxBcryptCost = 17 // the maximum of htpasswd -C
	maxRounds     = 5_000_000
)

var (
	bcryptForm   = regexp.MustCompile(`^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$`)
	md5Form      = regexp.MustCompile(`^(\$apr1\$|\$1\$)([^$]{0,8})\$([./A-Za-z0-9]{22})$`)
	shaCryptForm = regexp.MustCompile(`^\$([56])\$(?:rounds=(\d+)\$)?([^$]{0,16})\$([./A-Za-z0-9]{43}|[./A-Za-z0-9]{86})$`)
	sha1Form     = regexp.MustCompile(`^\{S?SHA\}(.+)$`)

	errUnsupported = errors.New("the hash is not bcrypt, apr1, SHA-1, SHA-256 or SHA-512; set the password again with htpasswd -B")
)

// parseHash returns a function that reports whether a password has the given hash.
func parseHash(text string) (func(password string) bool, error) {
	if m := bcryptForm.FindStringSubmatch(text); m != nil {
		if cost, _ := strconv.Atoi(m[1]); cost < bcrypt.MinCost || cost > maxBcryptCost {
			return nil, fmt.Errorf("the bcrypt cost must be %d to %d", bcrypt.MinCost, maxBcryptCost)
		}
		return func(password string) bool {
			return bcrypt.CompareHashAndPassword([]byte(text), []byte(password)) == nil
		}, nil
	}
	if m := md5Form.FindStringSubmatch(text); m != nil {
		return func(password string) bool { return equal(md5Crypt(m[1], []byte(password), []byte(m[2])), []byte(m[3])) }, nil
	}
	if m := shaCryptForm.FindStringSubmatch(text); m != nil && (m[1] == "5") == (len(m[4]) == 43) {
		rounds := 5000
		newHash, order := sha256.New, sha256Order
		if m[1] == "6" {
			newHash, order = sha512.New, sha512Order
		}
		if m[2] != "" {
			if rounds, _ = strconv.Atoi(m[2]); rounds < 1000 || rounds > maxRounds {
				return nil, fmt.Errorf("the number of rounds must be 1000 to %d", maxRounds)
			}
		}
		return func(password string) bool {
			return equal(encodeDigest(shaCrypt(newHash(), []byte(password), []byte(m[3]), rounds), order), []byte(m[4]))
		}, nil
	}
	if m := sha1Form.FindStringSubmatch(text); m != nil {
		if raw, err := base64.StdEncoding.DecodeString(m[1]); err == nil && len(raw) >= sha1.Size { // any salt follows the digest
			return func(password string) bool {
				return equal(digest(sha1.New(), []byte(password), raw[sha1.Size:]), raw[:sha1.Size])
			}, nil
		}
	}
	return nil, errUnsupported
}

func equal(a, b []byte) bool { return subtle.ConstantTimeCompare(a, b) == 1 }

// md5Crypt returns the encoded MD5-crypt digest. Apache's variant differs only in the prefix.
func md5Crypt(prefix string, password, salt []byte) []byte {
	h := md5.New()
	parts := [][]byte{password, []byte(prefix), salt, repeatTo(digest(h, password, salt, password), len(password))}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 == 1 {
			parts = append(parts, []byte{0})
		} else {
			parts = append(parts, password[:1])
		}
	}
	return encodeDigest(stretch(h, digest(h, parts...), password, salt, 1000), md5Order)
}

// shaCrypt returns the SHA-crypt digest for h, which is SHA-256 or SHA-512.
func shaCrypt(h hash.Hash, password, salt []byte, rounds int) []byte {
	alternate := digest(h, password, salt, password)
	parts := [][]byte{password, salt, repeatTo(alternate, len(password))}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 == 1 {
			parts = append(parts, alternate)
		} else {
			parts = append(parts, password)
		}
	}
	sum := digest(h, parts...)
	password = repeatTo(digest(h, bytes.Repeat(password, len(password))), len(password))
	salt = repeatTo(digest(h, bytes.Repeat(salt, 16+int(sum[0]))), len(salt))
	return stretch(h, sum, password, salt, rounds)
}

// stretch runs the rounds that MD5-crypt and SHA-crypt have in common.
func stretch(h hash.Hash, sum, password, salt []byte, rounds int) []byte {
	for i := range rounds {
		first, last := sum, password
		if i%2 == 1 {
			first, last = password, sum
		}
		h.Reset()
		h.Write(first)
		if i%3 != 0 {
			h.Write(salt)
		}
		if i%7 != 0 {
			h.Write(password)
		}
		h.Write(last)
		sum = h.Sum(sum[:0])
	}
	return sum
}

func digest(h hash.Hash, parts ...[]byte) []byte {
	h.Reset()
	for _, part := range parts {
		h.Write(part)
	}
	return h.Sum(nil)
}

// repeatTo returns the first n bytes of b repeated indefinitely.
func repeatTo(b []byte, n int) []byte { return bytes.Repeat(b, n/len(b)+1)[:n] }

// The order in which each format encodes the bytes of its digest.
var (
	md5Order    = []byte{12, 6, 0, 13, 7, 1, 14, 8, 2, 15, 9, 3, 5, 10, 4, 11}
	sha256Order = []byte{20, 10, 0, 11, 1, 21, 2, 22, 12, 23, 13, 3, 14, 4, 24, 5, 25, 15, 26, 16, 6, 17, 7, 27, 8, 28, 18, 29, 19, 9, 30, 31}
	sha512Order = []byte{42, 21, 0, 1, 43, 22, 23, 2, 44, 45, 24, 3, 4, 46, 25, 26, 5, 47, 48, 27, 6, 7, 49, 28, 29, 8, 50, 51, 30, 9, 10, 52,
		31, 32, 11, 53, 54, 33, 12, 13, 55, 34, 35, 14, 56, 57, 36, 15, 16, 58, 37, 38, 17, 59, 60, 39, 18, 19, 61, 40, 41, 20, 62, 63}
)

// encodeDigest encodes sum in the base64 variant of crypt(3), which starts at the least significant bit.
func encodeDigest(sum, order []byte) (text []byte) {
	const alphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	var pending, bits uint
	for _, i := range order {
		pending |= uint(sum[i]) << bits
		for bits += 8; bits >= 6; bits -= 6 {
			text = append(text, alphabet[pending&63])
			pending >>= 6
		}
	}
	return append(text, alphabet[pending]) // no digest size is a multiple of three bytes
}
