//go:build check || soak

package interop

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Each host can have two groups of servers, and the main server one. A group has a server of each kind.
const (
	serverGroups    = 7
	firstMemberPort = 8100
	slowResponse    = 2 * time.Second // between the short and the long timeouts of the configurations
)

// The kinds of server in a group. Two are healthy.
const (
	slowServer = iota + 2
	sickServer
	stoppedServer
	serversPerGroup
)

func memberPort(group, kind int) int { return firstMemberPort + 10*group + kind }

func kindOfMember(port int) int { return (port - firstMemberPort) % 10 }

// healthPathOf returns the only health check that the servers of a group pass.
func healthPathOf(group int) string { return fmt.Sprint(healthPrefix, group) }

// startMembers starts the servers of all groups. The name of each is its port.
func (l *lab) startMembers() {
	for group := range serverGroups {
		for kind := range stoppedServer {
			var c workerCondition
			if kind == slowServer {
				c.delay = slowResponse
			}
			if kind != sickServer {
				c.healthPath = healthPathOf(group)
			}
			port := memberPort(group, kind)
			listenEchoWorker(l.t, fmt.Sprint(port), fmt.Sprint("127.0.0.1:", port), c)
		}
	}
}

var balancerHosts = []string{"www.example", "staging.example", "shop.example"}

// generateBalancers returns a configuration in which several hosts have balancers of the same names.
func generateBalancers(seed uint64) configuration {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 45))}
	lines := slices.Concat(g.sometimes(4, g.timeout()), g.sometimes(6, g.balancer(g.oneOf("nodes", "api"), serverGroups-1, "http")...),
		g.sometimes(8, g.directRoute("/direct", serverGroups-1)))
	var balancers []string
	for i, name := range balancerHosts[:2+g.IntN(2)] {
		if i == 0 || g.IntN(4) > 0 { // otherwise the host repeats the balancers of the previous one
			scheme := g.oneOf("http", "http", "http", "http", "ajp", "https")
			balancers = slices.Concat(g.balancer("nodes", 2*i, scheme), g.sometimes(2, g.balancer("api", 2*i+1, "http")...))
		}
		lines = slices.Concat(lines, []string{"<VirtualHost *:80>", "ServerName " + name}, balancers, g.hostRoutes(2*i, strings.Join(balancers, "\n")), []string{"</VirtualHost>"})
	}
	return parseLines(&lines)
}

// sometimes returns the lines in one of n cases.
func (g *generator) sometimes(n int, lines ...string) []string {
	if g.IntN(n) > 0 {
		return nil
	}
	return lines
}

func (g *generator) timeout() string {
	return g.oneOf("ProxyTimeout 1", "ProxyTimeout 1", "ProxyTimeout 30", "Timeout 30")
}

func (g *generator) timeoutParam() string { return g.oneOf("", "", " timeout=1", " timeout=30") }

// balancer returns a section with up to three members from a group of servers.
func (g *generator) balancer(name string, group int, scheme string) []string {
	lines, check, usualRoutes := []string{"<Proxy balancer://" + name + ">"}, "", g.IntN(6) == 0
	if scheme == "http" && g.IntN(2) == 0 {
		check = " hcmethod=GET hcinterval=1 hcuri=" + healthPathOf(group)
	}
	for i, kind := range g.Perm(serversPerGroup)[:1+g.IntN(3)] {
		port := memberPort(group, kind)
		route := fmt.Sprint("r", port)
		if usualRoutes {
			route = fmt.Sprint("node", i)
		}
		role := g.oneOf("", "", "", "", "", "", " loadfactor=2", " status=+H", " status=+N", " status=+D")
		lines = append(lines, fmt.Sprintf("BalancerMember %s://127.0.0.1:%d route=%s%s%s%s", scheme, port, route, role, g.timeoutParam(), check))
	}
	if g.IntN(4) > 0 {
		lines = append(lines, "ProxySet stickysession="+g.oneOf("JSESSIONID", "JSESSIONID", "AUTH_SESSION_ID")+g.oneOf("", "", " nofailover=On"))
	}
	return append(lines, "</Proxy>")
}

// directRoute returns a ProxyPass to the slow server of a group.
func (g *generator) directRoute(path string, group int) string {
	return fmt.Sprintf("ProxyPass %s/ http://127.0.0.1:%d%s/%s", path, memberPort(group, slowServer), g.oneOf(path, path, ""), g.timeoutParam())
}

// hostRoutes returns the directives of a host that has the given balancers.
func (g *generator) hostRoutes(group int, balancers string) []string {
	lines := slices.Concat(g.sometimes(3, g.timeout()), g.sometimes(3, g.directRoute("/export", group)), g.sometimes(3, g.directRoute("/direct", group)))
	if strings.Contains(balancers, "https://") {
		lines = append(lines, "SSLProxyEngine On", "SSLProxyCheckPeerName Off", "SSLProxyCACertificateFile /run/lab/tls/first.pem", "SSLProxyVerify "+g.oneOf("none", "none", "require"))
	}
	if strings.Contains(balancers, "balancer://api") || g.IntN(6) == 0 {
		lines = append(lines, "ProxyPass /api/ balancer://api/api/")
	}
	return append(lines, "ProxyPass / balancer://nodes/")
}

// balancerRequests returns, for each host and path, a request without a session, a slow one, and
// one for the session of each of the host's members. The slow ones come last, because httpd stops
// using an AJP member after a timeout.
func (c configuration) balancerRequests(uint64) []*testRequest {
	var all, slow []*testRequest
	for _, host := range balancerHosts {
		text := c.visibleTo(host)
		for _, path := range []string{"/", "/api/", "/direct/", "/export/"} {
			if path != "/" && !strings.Contains(text, "ProxyPass "+path) {
				continue
			}
			url := urlOf("80", host, path+"page")
			all, slow = append(all, repeatedRequest(url, "")), append(slow, repeatedRequest(url+"?slow", ""))
			for _, m := range routeInText.FindAllStringSubmatch(text, -1) {
				all = append(all, repeatedRequest(url, "JSESSIONID=8F3A."+m[1]), repeatedRequest(url, "AUTH_SESSION_ID=8F3A."+m[1]))
			}
		}
	}
	return append(all, slow...)
}

func repeatedRequest(url, cookie string) *testRequest {
	r := &testRequest{URL: url, Method: "GET", From: httpdAddress, repeated: true}
	if cookie != "" {
		r.Headers = map[string]string{"Cookie": cookie}
	}
	return r
}

// visibleTo returns the text of the main server and of the virtual host that serves a name.
func (c configuration) visibleTo(name string) string {
	var main, hosts configuration
	for _, d := range c {
		if strings.HasPrefix(d.text, "<VirtualHost") {
			hosts = append(hosts, d)
		} else {
			main = append(main, d)
		}
	}
	if len(hosts) > 0 {
		hasName := func(d *directive) bool { return strings.Contains(configuration(d.body).String(), "ServerName "+name) }
		main = append(main, hosts[max(0, slices.IndexFunc(hosts, hasName))])
	}
	return main.String()
}
