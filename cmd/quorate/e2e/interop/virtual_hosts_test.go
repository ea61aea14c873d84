//go:build check

package interop

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/testenv"
)

// Follows "Changing host names" in docs/sites.md with a Tomcat that has its default host and two virtual hosts.
func TestCheckNewNameOfAVirtualHost(t *testing.T) {
	classes := appserver.BuildTomcat(t)
	for name, protocol := range map[string]string{"http": "HTTP/1.1", "ajp": "AJP/1.3"} {
		t.Run(name, func(t *testing.T) { checkNewName(t, classes, protocol) })
	}
}

func checkNewName(t *testing.T, classes, protocol string) {
	const shop, www, blog = "shop.example", "www.shop.example", "blog.example"
	k := newDeployScenario(t)
	apply := func(exitCode int, hosts, rule string, flags ...string) string {
		file := filepath.Join(t.TempDir(), "sites.yaml")
		k.c.WriteFile(file, "shared:\n  sites: [{hosts: ["+hosts+"], balancer: web}, {hosts: ["+blog+"], balancer: web}]\n  rules: ["+rule+"]\n")
		return k.run(exitCode, append([]string{"config", "apply", file}, flags...)...)
	}
	start := func(aliases string) *appserver.Tomcat {
		return appserver.StartTomcatWith(t, classes, "tomcat", "/,/manager", k.mcmp,
			"-Dbalancer=web", "-Dprotocol="+protocol, "-DvirtualHosts="+aliases+";"+blog)
	}
	// await waits until the host's requests reach a virtual host, or get a status from the replica.
	await := func(host, want string) {
		t.Helper()
		testenv.Eventually(t, host+" reaches "+want, func() bool { return destinationOf(t, k.traffic[0], host) == want })
	}

	apply(0, shop, "")
	tomcat := start(shop)
	await(shop, shop+"/")
	await(blog, blog+"/")
	refusal := strings.Join(strings.Fields(apply(1, shop+", "+www, "")), " ")
	await(www, "404 Not Found")

	hostRule := regexp.MustCompile(`\{hosts: .*\}\}\}`).FindString(refusal)
	if hostRule == "" || !strings.Contains(refusal, "Add the alias") || !strings.Contains(refusal, "redirects") {
		t.Fatalf("the refusal lacks a way out: %s", refusal)
	}
	apply(0, shop+", "+www, hostRule)
	await(www, shop+"/")

	apply(0, shop+", "+www, "{hosts: ["+www+"], action: redirect, to: 'http://"+shop+"/', keep_path: true}")
	await(www, "302 Found")

	apply(0, shop+", "+www, "", "--force")
	await(www, "localhost/manager")
	if status := k.run(0, "status"); !strings.Contains(status, "default virtual host") {
		t.Errorf("the status does not warn:\n%s", status)
	}

	apply(0, shop, "")
	k.c.Must(tomcat.Stop())
	start(shop + "," + www)
	await(shop, shop+"/")
	apply(0, shop+", "+www, "")
	await(www, shop+"/")
	await(blog, blog+"/")
}

// destinationOf returns the virtual host and the context that serve /manager/page, or else the status.
func destinationOf(t *testing.T, address, host string) string {
	request, err := http.NewRequest(http.MethodGet, "http://"+address+"/manager/page", nil)
	appserver.Must(t, err)
	request.Host, request.Close = host, true
	response, err := new(http.Transport).RoundTrip(request)
	appserver.Must(t, err)
	defer response.Body.Close()
	if application := response.Header.Get("X-Application"); application != "" {
		return application
	}
	return response.Status
}
