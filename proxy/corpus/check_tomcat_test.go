//go:build check

package corpus

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/quorate/quorate/test/javatest"
)

// For each forwarded path, a real Tomcat selects the same context as quorate or refuses the path.
// For paths that quorate refuses, the test only logs what Tomcat would have done.
func TestCheckPathsAtTomcat(t *testing.T) {
	addr := startTomcat(t)
	agreed, refused := 0, 0
	for _, c := range readPaths(t) {
		target := c.sent
		if target == "" {
			target = c.target
		}
		status, context, err := requestTarget(addr, target)
		switch {
		case err != nil:
			t.Errorf("%s: %s: %v", c.Place, escape(target), err)
		case c.sent == "" && status == http.StatusOK:
			t.Logf("refused here, of %-8s there: %s", context, escape(target))
		case c.sent == "":
		case status == http.StatusBadRequest:
			refused++
			t.Logf("sent on, refused by Tomcat: %s", escape(target))
		case status != http.StatusOK:
			t.Errorf("%s: %s: Tomcat says %d", c.Place, escape(target), status)
		case context != c.context:
			t.Errorf("%s: %s: is of %s here, and of %s at Tomcat", c.Place, escape(target), c.context, context)
		default:
			agreed++
		}
	}
	t.Logf("the same context for %d paths; %d more are refused by Tomcat", agreed, refused)
	if agreed < 50 {
		t.Errorf("Tomcat agrees on %d paths only", agreed)
	}
}

// requestTarget sends a request with the target unchanged.
func requestTarget(addr, target string) (status int, context string, err error) {
	c, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		return 0, "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(c, "GET "+target+" HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"); err != nil {
		return 0, "", err
	}
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return 0, "", err
	}
	resp.Body.Close()
	context, err = url.PathUnescape(resp.Header.Get("X-Context"))
	return resp.StatusCode, context, err
}

// startTomcat builds testdata/tomcat and runs it until the test ends.
func startTomcat(t *testing.T) (addr string) {
	t.Helper()
	var paths []string
	for _, c := range contexts {
		paths = append(paths, (&url.URL{Path: c}).EscapedPath())
	}
	tomcat := javatest.Start(t, javatest.Build(t, "testdata/tomcat"), nil, "quorate.Paths", paths...)
	return net.JoinHostPort("127.0.0.1", tomcat.Expect("listening")[0])
}
