package htpasswd

import (
	"fmt"
	"strings"
	"testing"
)

const sha1Secret = "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=" // the hash of "secret"

var longPassword = strings.Repeat("0123456789", 13)

// These hashes were generated with openssl passwd and with crypt(3) from libxcrypt.
var knownHashes = []struct{ password, hash string }{
	{"secret", sha1Secret},
	{"secret", "{SSHA}gVK8WC9YyFT1gMsQHTGCgT3sSv5zYWx0"},
	{"sécret:1", "$apr1$r31.xZ/a$misLEoifYxyCqLCrnmq381"},
	{"sécret:1", "$5$saltsaltsaltsalt$4ZRE19qe/mA7LK19MrdVcTZkUzncqkPL3YzkuqRhJDC"},
	{"sécret:1", "$6$ab$RZ9pz9WYBUGTM2zJ9rMLFXLeTc9lVz2E6OOKuN0pTlxKxl2LnVpeiEocSOJNPUREMHjgaytHi8AG/VENv9aUB."},
	{"sécret:1", "$2y$04$abcdefghijklmnopqrstuu6u9YA35DBPPZQbYdMpdQMBcld.Ra/w2"},
	{longPassword, "$apr1$r31.xZ/a$EXucH.GOnujKvCvf4wJ0Z."},
	{longPassword, "$5$saltsaltsaltsalt$FgJRZYFej0wr5tGypriMAmBnWMeFkLABz8aGeh6GS47"},
	{longPassword, "$6$ab$Emv.qtIcqDSFvHnOtvETnIStcPMjAI7MZl1rCm90Ou0AZ2Cafo3EsU7boE6Ltno1thVZiQseb9q3u4rznhMd61"},
	{longPassword, "$2y$04$abcdefghijklmnopqrstuum2G75IXDN/xsgbNa/hCiPSKyIHQd70S"},
	{"", "$1$abc$Or2rbeUYTvt12aiVzMuS/."},
	{"", "$6$abc$mJP3a6FyA8uCnzRtlnNypPwjnvpi5TP9qOrInzrfDmwxUQG38PkpCPdqfTb8JQfAngapMxeim4AZ..hSdRRzD."},
	{"secret", "$5$rounds=1234$abc$fxZ57jmQ0Lb8gmwdH2Dmggr3hCjkWdFqy8JRw6hpb75"},
	{"secret", "$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"},
	{"secret", "$2a$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"},
}

func TestVerifyKnownHashes(t *testing.T) {
	for _, c := range knownHashes {
		f, err := Parse([]byte("alice:" + c.hash))
		if err != nil {
			t.Errorf("%s: %v", c.hash, err)
			continue
		}
		if f.Verify("alice", "x"+c.password) || f.Verify("alice", c.hash) || f.Verify("bob", c.password) || f.Cached("alice", c.password) {
			t.Errorf("%s accepts wrong credentials", c.hash)
		}
		if !f.Verify("alice", c.password) || !f.Cached("alice", c.password) {
			t.Errorf("%s rejects %q", c.hash, c.password)
		}
		if f.Cached("alice", "x"+c.password) || f.Cached("bob", c.password) {
			t.Errorf("%s: the cache accepts wrong credentials", c.hash)
		}
	}
}

func TestParseFilesAsEditorsSaveThem(t *testing.T) {
	text := "\ufeffalice:H\r\n\r\n# bob:H\r\n  jörg m:H \t\r\ncarol:H:Carol C.\nalice:{SHA}AAAAAAAAAAAAAAAAAAAAAAAAAAA=\ndave:H"
	f, err := Parse([]byte(strings.ReplaceAll(text, ":H", ":"+sha1Secret)))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"alice": true, "jörg m": true, "carol": true, "dave": true, "bob": false, "# bob": false, "Alice": false} {
		if got := f.Verify(name, "secret"); got != want {
			t.Errorf("Verify(%q) = %v", name, got)
		}
	}
}

func TestParseReportsInvalidLines(t *testing.T) {
	for line, want := range map[string]string{
		"bob:secret":                                     "line 2 is ignored: the hash is not bcrypt",
		"bob:rqXexS6ZhobKA":                              "htpasswd -B",
		"bob:$y$j9T$secret$abc":                          "htpasswd -B",
		"bob:$apr1$secret":                               "htpasswd -B",
		"bob:{SHA}secret":                                "htpasswd -B",
		"bob:$2y$31$" + strings.Repeat("a", 53):          "cost must be 4 to 17",
		"bob:$5$rounds=999999999$s$" + longPassword[:43]: "rounds must be",
		"bob secret":                                     "expected user:hash",
		"bob:":                                           "expected user:hash",
		":" + sha1Secret:                                 "expected user:hash",
		"b\x00b:" + sha1Secret:                           "expected user:hash",
		"bob:!\nbob:" + sha1Secret + "\neve:*":           "(2 invalid lines in total)",
	} {
		f, err := Parse([]byte("alice:" + sha1Secret + "\n" + line))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: error %v, want %q", line, err, want)
		}
		if !f.Verify("alice", "secret") || f.Verify("bob", "secret") || f.Verify("bob", "") {
			t.Errorf("%q: only alice must have access", line)
		}
	}
	for text, want := range map[string]string{"": "no users", "# none\n": "no users", "\xff\xfe#\x00": "no users", "bob:secret": "line 1"} {
		if f, err := Parse([]byte(text)); f != nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %q", text, f, err, want)
		}
	}
}

func TestUnknownUserCostsOneHashOfAFixedUser(t *testing.T) {
	f, _ := Parse([]byte("a:" + sha1Secret + "\nb:" + sha1Secret))
	var hashed []int
	for i, u := range f.list {
		u.matches = func(string) bool { hashed = append(hashed, i); return true }
	}
	for i := range 20 {
		name := fmt.Sprint("unknown", i)
		if hashed = nil; f.Verify(name, "x") || f.Verify(name, "y") || len(hashed) != 2 || hashed[0] != hashed[1] {
			t.Errorf("%s: accepted, or computed the hashes of users %v", name, hashed)
		}
	}
	if hashed = nil; f.Verify("a", strings.Repeat("x", maxPassword+1)) || hashed != nil {
		t.Error("an overlong password was hashed")
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range knownHashes {
		f.Add("alice:"+c.hash+"\r\n#\n", c.password)
	}
	f.Fuzz(func(t *testing.T, text, password string) {
		file, err := Parse([]byte(text))
		if file == nil && err == nil {
			t.Fatal("neither a file nor an error")
		}
		if file == nil || strings.Contains(text, "$2") || strings.Contains(text, "rounds=") { // these can take seconds
			return
		}
		if file.Verify("alice", password) != file.Cached("alice", password) {
			t.Error("the cache disagrees with Verify")
		}
	})
}
