package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCompareRequestsRegisteredContextsUnderEveryHost(t *testing.T) {
	start := func(handler http.HandlerFunc) string {
		s := httptest.NewServer(handler)
		t.Cleanup(s.Close)
		return s.URL
	}
	servingOn := func(hosts ...string) string {
		return start(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/payroll/" || !slices.Contains(hosts, r.Host) {
				http.NotFound(w, r)
			}
		})
	}
	replying := func(status int, body string) string {
		return start(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != "INFO" || r.Header.Get("Cookie") != "" {
				t.Errorf("the MCMP port got %s with %v", r.Method, r.Header)
			}
			w.WriteHeader(status)
			io.WriteString(w, body)
		})
	}
	receiver := func(url string) string {
		return fmt.Sprintf("Listen %s\n<VirtualHost %[1]s>\nEnableMCPMReceive\n</VirtualHost>\n", strings.TrimPrefix(url, "http://"))
	}
	const sites = "Listen 80\n<VirtualHost *:80>\nServerName www.example\n</VirtualHost>\n<VirtualHost *:80>\nServerName intra.example\n</VirtualHost>\n"
	const leak = "Not served before, served now: 1 request\n  GET www.example/payroll/\n"
	old, equal, leaking := servingOn("intra.example"), servingOn("intra.example"), servingOn("intra.example", "www.example")
	open := replying(200, "Vhost: [1:1:1], Alias: alias.example\nContext: [1:1:1], Context: /payroll, Status: ENABLED\n")
	closed := replying(403, "")
	for name, c := range map[string]struct {
		conf, now, flags string
		code             int
		want             string
	}{
		"leak":             {receiver(open), leaking, "", 1, leak},
		"small sample":     {receiver(open), leaking, "--max-requests 1", 1, leak},
		"alias":            {receiver(open), servingOn("intra.example", "alias.example"), "", 1, "alias.example/payroll/"},
		"equal":            {receiver(open), equal, "", 0, "1 registered context under every host"},
		"second port":      {receiver(closed) + receiver(open), leaking, "", 1, leak},
		"refused":          {receiver(closed), equal, "", 2, "--mcmp"},
		"refused, JSON":    {receiver(closed), equal, "-o json", 2, `"contexts_error":`},
		"no workers":       {receiver(replying(200, "")), equal, "", 2, "no worker has registered"},
		"other listener":   {receiver(closed), leaking, "--mcmp " + open, 1, leak},
		"declared":         {receiver(closed), leaking, "--context /payroll", 1, leak},
		"no mod_cluster":   {"", equal, "", 0, "0 with differences"},
		"inactive section": {"<IfDefine Unset>\n" + receiver(closed) + "</IfDefine>\n", equal, "", 0, "0 with differences"},
		"invalid context":  {"", equal, "--context payroll", 2, "must be a path"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "httpd.conf")
			if err := os.WriteFile(file, []byte(sites+c.conf), 0o600); err != nil {
				t.Fatal(err)
			}
			args := []string{"compare", "--old", old, "--new", c.now, "--httpd", file, "--rate", "10000", "-H", "Cookie: a=b"}
			var out strings.Builder
			code := run(append(args, strings.Fields(c.flags)...), strings.NewReader(""), &out, &out)
			if code != c.code || !strings.Contains(out.String(), c.want) {
				t.Errorf("exit %d, want %d and %q in\n%s", code, c.code, c.want, &out)
			}
		})
	}
}
