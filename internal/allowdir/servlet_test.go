package allowdir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestSourcesOfAnUnpackedApplicationAreNotServed(t *testing.T) {
	root := t.TempDir()
	isServed := map[string]bool{
		"WEB-INF/web.xml":               false,
		"shop/web-inf/db.properties":    false,
		"META-INF/resources/site.css":   false,
		"login.jsp":                     false,
		"Cart.JSPX":                     false,
		"head.jspf":                     false,
		"login.jsp.gz":                  false,
		"login.jsp_old":                 false,
		"login.jsp.2026":                false,
		"jquery.jsplumb.min":            true,
		"login.jsp~":                    false,
		"site.css":                      true,
		"jsp":                           true,
		"scroll.jsp.js":                 true,
		"help.jsp/logo.png":             true,
		"WEB-INFO/index.html":           true,
		"login.xhtml":                   false,
		"pages/db.php.gz":               false,
		"login.xhtml.css":               true,
		"META-INF/resources/book.xhtml": false,
	}
	for name := range isServed {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{"conf": "WEB-INF", "login.txt": "login.jsp", "style.css": "site.css"} {
		if err := testenv.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Skip("cannot create symbolic links:", err)
		}
	}
	isServed["conf/web.xml"] = false
	isServed["login.txt"] = false
	isServed["style.css"] = true

	var policy Policy
	policy.Configure(Config{Allowed: []string{root}})
	check := func(root, name string, want bool) {
		f, _, err := policy.OpenInRoot(root, name)
		if err == nil {
			f.Close()
		}
		if (err == nil) != want {
			t.Errorf("%s: got %v, want served=%t", name, err, want)
		}
	}
	for name, want := range isServed {
		check(root, name, want)
	}
	check(filepath.Join(root, "META-INF", "resources"), "site.css", true)
	check(filepath.Join(root, "META-INF", "resources"), "book.xhtml", true)
}
