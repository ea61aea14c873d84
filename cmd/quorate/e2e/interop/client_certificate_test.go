//go:build check || soak

package interop

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// Applications behind Tomcat's SSLValve and WildFly's certificate-forwarding see a valid client
// certificate, but neither a revoked one nor one from a forged header.
func TestCheckClientCertificateReachesApplications(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // safe in parallel: mostly idle, and measures no timings
	dir, ca := t.TempDir(), testcert.New("clients")
	k := &certificateScenario{valid: ca.Issue("alice"), revoked: ca.Issue("bob"), required: e2ekit.FreeAddress(t)}
	cert, key, err := testcert.New("localhost", "127.0.0.1").Write(dir, "cert")
	caFile := filepath.Join(dir, "clients.pem")
	if err == nil {
		err = os.WriteFile(caFile, append(ca.CertPEM(), ca.CRL(time.Now().Add(time.Hour), k.revoked.Serial())...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	set := []string{"traffic.underscores_in_headers=true", "traffic.listeners[2].address=" + k.required,
		"traffic.listeners[2].tls.cert_file=" + cert, "traffic.listeners[2].tls.key_file=" + key}
	for i, auth := range []string{"request", "require"} {
		for _, s := range []string{"client_auth=" + auth, "client_ca_file=" + caFile, "client_cert_headers=ssl"} {
			set = append(set, fmt.Sprintf("traffic.listeners[%d].tls.%s", i+1, s))
		}
	}
	k.matrix = newMatrix(t, dir, set...)

	for _, version := range []string{"9", "11"} {
		ports := k.start(version, k.compile(version))
		for i, connector := range connectors {
			if route := routeOf(version, connector[0]); connector[0] == "http" || connector[0] == "ajp" {
				k.register(&cell{route: route, path: "/" + route}, connector[1], ports[i])
				k.check(route, "/"+route, fmt.Sprint(ports[i]), connector[0] == "http")
			}
		}
	}
	home := appserver.UnpackWildFly(t)
	k.deploySuite(home)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	w := appserver.StartWildFly(t, home, "wf", "http", []string{k.c.Replicas[0].MCMP}, nil)
	k.check("wf", "/suite", w.Ports["http"], true)
}

type certificateScenario struct {
	*matrix
	required       string // address of the listener with client_auth: require; matrix.secure has request
	valid, revoked testcert.Certificate
}

// check sends requests for an application through quorate. If the worker reads headers, it also
// sends the forged headers directly to the worker's port, to prove that they would be effective.
func (k *certificateScenario) check(route, path, port string, readsHeaders bool) {
	appserver.WaitUsable(k.c, route, path)
	const refused = "handshake failed"
	pem := string(testcert.New("admin").CertPEM())
	oneLine := strings.Join(strings.Fields(pem), " ")
	forged := http.Header{"SSL_CLIENT_CERT": {oneLine}, "ssl-client-cert": {oneLine}, "Ssl_Client_Escaped_Cert": {url.PathEscape(pem)}, "SSL_SESSION_ID": {"00"}, "SSL_CIPHER": {"x"}}
	want := func(base string, who *testcert.Certificate, want string) {
		for _, http2 := range []bool{false, true} {
			conf := &tls.Config{InsecureSkipVerify: true}
			if who != nil {
				conf.Certificates = []tls.Certificate{who.TLS}
			}
			client := &http.Client{Timeout: e2ekit.Timeout, Transport: &http.Transport{TLSClientConfig: conf, ForceAttemptHTTP2: http2, DisableKeepAlives: true}}
			req, _ := http.NewRequest(http.MethodGet, base+path+"/certificate", nil)
			req.Header, req.Host = forged, "localhost"
			got := refused
			resp, err := client.Do(req)
			if err == nil {
				body, _ := io.ReadAll(resp.Body)
				resp.Body.Close()
				got = strings.TrimSpace(string(body))
			}
			if got != want {
				k.t.Errorf("%s through %s, HTTP/2 %t: %q (%v), want %q", route, base, http2, got, err, want)
			}
		}
	}
	if readsHeaders {
		want("http://127.0.0.1:"+port, nil, "CN=admin")
	}
	want("https://"+k.required, &k.valid, "CN=alice")
	want("https://"+k.required, &k.revoked, refused)
	want("https://"+k.secure, &k.valid, "CN=alice")
	want("https://"+k.secure, &k.revoked, "none")
	want("https://"+k.secure, nil, "none")
	want("http://"+k.c.Replicas[0].Traffic, nil, "none")
	k.t.Logf("%s: checked", route)
}
