package migrate_test

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/test/migratetest"
)

// encoders convert a text to the encodings and line endings that editors produce.
var encoders = map[string]func(string) string{
	"a byte order mark": func(s string) string { return "\ufeff" + s },
	"Windows":           func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
	"an old Mac":        func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	"Unicode":           func(s string) string { return encodeUTF16("\ufeff"+strings.ReplaceAll(s, "\n", "\r\n"), 0) },
	"UTF-16BE":          func(s string) string { return encodeUTF16("\ufeff"+s, 1) },
	"Latin-1": func(s string) string {
		var b strings.Builder
		for _, r := range s {
			b.WriteByte(byte(r))
		}
		return b.String()
	},
}

// encodeUTF16 encodes s as UTF-16. The high argument selects the byte order: 0 for little-endian, 1
// for big-endian.
func encodeUTF16(s string, high int) string {
	var b strings.Builder
	for _, u := range utf16.Encode([]rune(s)) {
		pair := [2]byte{byte(u), byte(u >> 8)}
		b.Write([]byte{pair[high], pair[1-high]})
	}
	return b.String()
}

func TestResultIsIndependentOfEncoding(t *testing.T) {
	for file, text := range map[string]string{
		"httpd": "Listen 80\n# für alle Büros\nTimeout \\\n  7\n<VirtualHost *:80>\n  ServerName shop.example\n</VirtualHost>\n",
		"XML":   "<?xml version='1.0' encoding='ENCODING'?>\n<!-- Büro -->\n<server xmlns='urn:jboss:domain:20.0'>\n</server>\n",
	} {
		encoded := func(as string) string { return strings.Replace(text, "ENCODING", as, 1) }
		want, err := migrate.Convert(migratetest.SingleFile(encoded("UTF-8")), []string{"x"}, migrate.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for how, save := range encoders {
			as := "UTF-8"
			if strings.Contains(how, "UTF-16") || how == "Unicode" {
				as = "UTF-16"
			} else if how == "Latin-1" {
				as = "iso-8859-1"
			}
			got, err := migrate.Convert(migratetest.SingleFile(save(encoded(as))), []string{"x"}, migrate.Options{})
			if err != nil {
				t.Errorf("%s, %s: %v", file, how, err)
			} else if got.Report(true) != want.Report(true) || !bytes.Equal(got.Document, want.Document) {
				t.Errorf("%s, %s:\n%s%s\nwant\n%s%s", file, how, got.Report(true), got.Document, want.Report(true), want.Document)
			}
		}
	}
}

func TestOtherEncodingsAreRefusedWithTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"Listen 80\n# B\xfcro\nRedirect /b\xfcro /office\n": "x: line 3 is not UTF-8",
		"/b\xfcro/*=shop\n":           "x: line 1 is not UTF-8",
		encodeUTF16("Listen 80\n", 0): "x: is not a text file in UTF-8",
	} {
		_, err := migrate.Convert(migratetest.SingleFile(text), []string{"x"}, migrate.Options{})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

// A file that is neither an httpd nor a WildFly configuration is rejected, and the error describes
// what it appears to be.
func TestUnsupportedFormatsAreIdentified(t *testing.T) {
	for what, text := range map[string]string{
		"is empty":            " \n\n",
		"HAProxy":             "global\n  daemon\ndefaults\n  mode http\nfrontend www\n  bind :80\n  default_backend app\n",
		"nginx":               "# Listen 80\nserver {\n  listen 80;\n  location / {\n    proxy_pass http://app;\n  }\n}\n",
		"Caddy":               "shop.example {\n  reverse_proxy 10.0.0.5:8080\n}\n",
		"PEM":                 "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n",
		"not a text file":     "\x7fELF\x02\x01\x01\x00\x00",
		"quorate":             "mcmp:\n  listeners: [\":6666\"]\n",
		"YAML":                "http:\n  routers:\n    a: b\n",
		"TOML":                "[entryPoints]\n  [entryPoints.web]\n  address = \":80\"\n",
		"JSON":                "{\"admin\": {}}\n",
		"web page":            "<!DOCTYPE html>\n<html>\n",
		"a script":            "#!/bin/sh\nexec httpd\n",
		"access log":          "10.0.0.9 - - [24/Dec/2026:10:00:00 +0000] \"GET / HTTP/1.1\" 200 5\n",
		"--env-file":          "# settings\nexport APACHE_RUN_USER=www-data\n",
		"server.xml":          "<?xml version='1.0'?>\n<Server port='8005'>\n</Server>\n",
		"no httpd directives": "This file is about\nthe balancers of the shop.\n",
		"<project>":           "<?xml version='1.0'?>\n<project/>\n",
	} {
		_, err := migrate.Convert(migratetest.SingleFile(text), []string{"x"}, migrate.Options{})
		if err == nil || !strings.Contains(err.Error(), what) || !strings.HasPrefix(err.Error(), "x:") {
			t.Errorf("%q: %v, want %s", text, err, what)
		}
	}
}

func FuzzClean(f *testing.F) {
	addSeedFiles(f, httpdTestdata+"/*/httpd.conf")
	for _, save := range encoders {
		f.Add([]byte(save("Listen 80\nServerName büro\n")))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		once, err := source.Clean(text)
		if err != nil || source.IsXML(once) {
			return
		}
		if twice, err := source.Clean(once); err == nil && !bytes.Equal(once, twice) && bytes.Equal(textfile.Decode(once), once) {
			t.Errorf("%q becomes %q, then %q", text, once, twice)
		}
	})
}
