package certfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// The files in keyDir were written by OpenSSL, keytool, NSS and Bouncy Castle; see generate.sh there.
const keyDir, testPassword = "testdata/keys/", "correct horse"

func readKeyFile(t testing.TB, names ...string) (text string) {
	for _, name := range names {
		b, err := os.ReadFile(keyDir + name)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b)
	}
	return text
}

// wantChain loads the files and compares the common names of the chain.
func wantChain(t *testing.T, files KeyPairFiles, want string) {
	t.Helper()
	pair, err := files.Load()
	var names []string
	for _, der := range pair.Certificate {
		c, _ := x509.ParseCertificate(der)
		names = append(names, c.Subject.CommonName)
	}
	if got := strings.Join(names, " "); err != nil || got != want {
		t.Errorf("%+v: chain %q, error %v; want %q", files, got, err, want)
		return
	}
	key, _ := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if _, err := tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})); err != nil {
		t.Errorf("%+v: %v", files, err)
	}
}

func TestChainIsOrdered(t *testing.T) {
	const key, want = keyDir + "shop-key.pem", "shop intermediate root"
	for _, order := range []string{"shop intermediate root", "root intermediate shop", "intermediate shop root", "root shop root intermediate shop intermediate"} {
		wantChain(t, KeyPairFiles{Cert: write(t, "cert", readKeyFile(t, strings.Fields(strings.ReplaceAll(order+" ", " ", ".pem "))...)), Key: key}, want)
	}
	wantChain(t, KeyPairFiles{Cert: keyDir + "shop.pem", Key: key, Chain: write(t, "chain", readKeyFile(t, "root.pem", "shop.pem", "intermediate.pem"))}, want)
	wantChain(t, KeyPairFiles{Cert: write(t, "all", readKeyFile(t, "intermediate.pem", "shop-key.pem", "shop.pem"))}, "shop intermediate")
	wantChain(t, KeyPairFiles{Cert: keyDir + "shop.pem", Key: key, Chain: keyDir + "root.pem"}, "shop root")
}

func TestEncryptedKeysAndKeystores(t *testing.T) {
	cases := map[KeyPairFiles]string{
		{Cert: "openssl.p12"}:                       "shop intermediate",
		{Cert: "openssl.p12", Key: "openssl.p12"}:   "shop intermediate",
		{Cert: "openssl-legacy.p12", Alias: "shop"}: "shop intermediate",
		{Cert: "shop.pem", Key: "openssl.p12"}:      "shop intermediate",
		{Cert: "keytool.p12", Alias: "Shop"}:        "shop intermediate root",
		{Cert: "keytool.p12", Alias: "other"}:       "other",
		{Cert: "keytool-legacy.p12", Alias: "shop"}: "shop intermediate root",
	}
	for _, name := range []string{"nss", "bouncy-castle", "no-mac", "sha384-mac", "pbmac1", "des3", "rc2-128"} {
		if name != "nss" || !testing.Short() { // NSS uses 600,000 iterations
			cases[KeyPairFiles{Cert: name + ".p12"}] = "shop intermediate"
		}
	}
	for _, name := range []string{"aes256", "aes128-sha1", "des3", "pbe-sha1-3des", "legacy"} {
		cases[KeyPairFiles{Cert: "shop.pem", Key: "encrypted-" + name + ".pem"}] = "shop"
	}
	for files, want := range cases {
		if files.Cert = keyDir + files.Cert; files.Key != "" {
			files.Key = keyDir + files.Key
		}
		if _, err := files.Load(); err == nil || !strings.Contains(err.Error(), "key_password_file") {
			t.Errorf("%+v: %v", files, err)
		}
		files.Password = write(t, "password", "hunter2\n")
		if _, err := files.Load(); err == nil || !strings.HasPrefix(err.Error(), files.Password+": does not contain the password") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v", files, err)
		}
		files.Password = write(t, "password", testPassword+"\n")
		wantChain(t, files, want)
	}
	for _, text := range []string{testPassword, testPassword + "\r\n", "\ufeff" + testPassword + "\n\n"} {
		wantChain(t, KeyPairFiles{Cert: keyDir + "openssl.p12", Password: write(t, "password", text)}, "shop intermediate")
	}
	wantChain(t, KeyPairFiles{Cert: keyDir + "no-password.p12", Alias: "shop"}, "shop intermediate")
}

func TestAliasSelectsCertificateOfSharedKey(t *testing.T) {
	for _, file := range []string{"renewed.p12", "renewed-legacy.p12"} {
		for alias, want := range map[string]string{"shop": "shop intermediate root", "renewed": "renewed"} {
			wantChain(t, KeyPairFiles{Cert: keyDir + file, Alias: alias, Password: write(t, "password", testPassword)}, want)
		}
	}
}

func TestDamagedKeystoreIsRejected(t *testing.T) {
	good := readKeyFile(t, "bouncy-castle.p12")
	for _, text := range []string{good[:len(good)/2], good[:len(good)-1], strings.Replace(good, "\x00s\x00h\x00o\x00p", "\x00s\x00h\x00i\x00p", 1)} {
		if _, err := (KeyPairFiles{Cert: write(t, "keystore", text), Password: write(t, "password", testPassword)}).Load(); err == nil {
			t.Errorf("a damaged keystore of %d bytes was accepted", len(text))
		}
	}
}

func TestKeystoreErrorsNameTheRemedy(t *testing.T) {
	for files, want := range map[KeyPairFiles]string{
		{Cert: keyDir + "keytool.p12"}:                               `contains 2 private keys; set key_alias to one of ["shop" "other"]`,
		{Cert: keyDir + "keytool.p12", Alias: "root"}:                `no private key with the alias "root"`,
		{Cert: keyDir + "shop.pem", Alias: "shop"}:                   "key_alias does not apply",
		{Cert: keyDir + "shop.pem"}:                                  "a key file is required",
		{Cert: keyDir + "rc4.p12"}:                                   "the algorithm 1.2.840.113549.1.12.1.1 or its parameters are not supported; to convert it to PEM: openssl pkcs12 -legacy",
		{Cert: keyDir + "openssl.p12", Key: keyDir + "shop-key.pem"}: "contains its own private key",
		{Cert: keyDir + "shop.pem", Key: keyDir + "scrypt.pem"}:      "openssl pkey -aes256 -in testdata/keys/scrypt.pem",
		{Cert: keyDir + "shop.jceks", Alias: "shop"}:                 "-srcstoretype JCEKS -destkeystore testdata/keys/shop.p12",
	} {
		files.Password = write(t, "password", testPassword)
		if _, err := files.Load(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", files, err, want)
		}
	}
}

func TestSuggestedKeytoolCommandConvertsTheKeystore(t *testing.T) {
	testenv.SkipIfShort(t)
	if _, err := exec.LookPath("keytool"); err != nil {
		t.Skip("keytool is not installed")
	}
	for _, ext := range []string{".jks", ".jceks"} {
		file := write(t, "Bob's $tore"+ext, readKeyFile(t, "shop"+ext))
		_, err := KeyPairFiles{Cert: file}.Load()
		_, command, found := strings.Cut(err.Error(), "convert it to PKCS#12: ")
		if !found {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-c", command)
		cmd.Stdin = strings.NewReader(strings.Repeat(testPassword+"\n", 3)) // the new password twice, then the old one
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		wantChain(t, KeyPairFiles{Cert: strings.TrimSuffix(file, ext) + ".p12", Password: write(t, "password", testPassword)}, "shop intermediate")
	}
}

func FuzzKeyContainers(f *testing.F) {
	files, _ := filepath.Glob(keyDir + "*.p[1e][2m]")
	if len(files) == 0 {
		f.Fatal("found no key files")
	}
	for _, file := range files {
		data := []byte(readKeyFile(f, filepath.Base(file)))
		if block, _ := pem.Decode(data); block != nil {
			data = block.Bytes
		}
		f.Add(data)
	}
	defer func(limit int) { maxIterations = limit }(maxIterations)
	maxIterations = 10_000
	f.Fuzz(func(t *testing.T, ber []byte) {
		if plain, err := newPassphrase(testPassword).decryptPKCS8(ber); err == nil {
			parseKey(plain)
		}
		if der, _, ok := convertBER(ber, maxBERDepth); ok {
			if again, rest, _ := convertBER(der, maxBERDepth); !bytes.Equal(again, der) || len(rest) > 0 {
				t.Errorf("%x was converted again, to %x", der, again)
			}
		}
		if key, certs, err := newPEMFile("file", ber).keystoreEntry(password{"password", testPassword}, "shop"); err == nil && (key == nil || len(certs) == 0) {
			t.Error("an entry lacks its key or certificate")
		}
	})
}
