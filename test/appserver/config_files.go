//go:build check || soak

package appserver

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// Must ends the test if there is an error.
func Must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// ReadText returns the contents of a file.
func ReadText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	Must(t, err)
	return string(text)
}

// FreePort returns an unused port of the loopback address.
func FreePort(t *testing.T) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(e2ekit.FreeAddress(t))
	return port
}

// ConfigureStandalone adds the mod_cluster extension to a configuration file of JBoss AS or WildFly,
// assigns the given HTTP port and free other ports, and applies the edits. The file should not be an
// HA profile, because those use multicast for JGroups.
func ConfigureStandalone(t *testing.T, home, name, httpPort string, edits ...[2]string) {
	t.Helper()
	file := filepath.Join(home, "standalone", "configuration", name)
	binding := regexp.MustCompile(`(<socket-binding name="([^"]*)"[^>]* port=)"[^"]*"`)
	text := binding.ReplaceAllStringFunc(ReadText(t, file), func(element string) string {
		parts, port := binding.FindStringSubmatch(element), FreePort(t)
		if parts[2] == "http" {
			port = httpPort
		}
		return fmt.Sprintf("%s%q", parts[1], port)
	})
	text = ReplaceOnce(t, text, append(edits,
		InsertAfter(`<extensions>`, `<extension module="org.jboss.as.modcluster"/>`),
		[2]string{`scan-interval="5000"`, `scan-interval="500"`})...)
	Must(t, os.WriteFile(file, []byte(text), 0o644))
}

// ConfiguredPort returns the port that ConfigureStandalone has assigned to a socket binding.
func ConfiguredPort(t *testing.T, home, name, binding string) string {
	t.Helper()
	text := ReadText(t, filepath.Join(home, "standalone", "configuration", name))
	match := regexp.MustCompile(`<socket-binding name="` + binding + `"[^>]* port="(\d+)"`).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("%s has no port for %s", name, binding)
	}
	return match[1]
}

// InsertAfter returns the replacement that inserts text after anchor.
func InsertAfter(anchor, text string) [2]string { return [2]string{anchor, anchor + text} }

// AddAJPListener is the replacement that adds an AJP listener to WildFly.
var AddAJPListener = InsertAfter(`<server name="default-server">`, `<ajp-listener name="ajp" socket-binding="ajp"/>`)

// UndertowListeners maps a connector type to the name of WildFly's listener.
var UndertowListeners = map[string]string{"http": "default", "ajp": "ajp"}

// OutboundBindings returns the space-separated names of one outbound socket binding for each
// address, and the replacement that adds the bindings to a server configuration.
func OutboundBindings(prefix string, addresses []string) (names string, replacement [2]string) {
	const existing = `<outbound-socket-binding name="mail-smtp">`
	bindings := ""
	for i, addr := range addresses {
		host, port, _ := net.SplitHostPort(addr)
		name := fmt.Sprint(prefix, i+1)
		names += " " + name
		bindings += fmt.Sprintf(`<outbound-socket-binding name=%q><remote-destination host=%q port=%q/></outbound-socket-binding>`, name, host, port)
	}
	return strings.TrimSpace(names), [2]string{existing, bindings + existing}
}

// ReplaceOnce applies replacements, each a pair of old and new text. The old text must occur exactly
// once.
func ReplaceOnce(t *testing.T, text string, replacements ...[2]string) string {
	t.Helper()
	for _, r := range replacements {
		if n := strings.Count(text, r[0]); n != 1 {
			t.Fatalf("%s occurs %d times, want once", r[0], n)
		}
		text = strings.Replace(text, r[0], r[1], 1)
	}
	return text
}
