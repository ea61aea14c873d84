//go:build linux

package main

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"
)

//go:embed conf
var confFiles embed.FS

// setup is the input of a proxy's configuration template.
type setup struct {
	Dir         string // the proxy's directory for configuration, logs and data
	Port        int
	PortTLS     int
	PortMCMP    int
	PortAdmin   int
	PortProfile int
	LogServer   string // if set, HAProxy buffers its access log and sends it to this address
	FixedRate   bool   // requests arrive one by one
	Cert, Key   string // PEM files
	PEM         string // certificate and key in one file
	Threads     int
	Connections int // required number of concurrent connections
	Files       int // open file limit
	Groups      []group
	Table       bool     // the Groups field holds the large table of 1,000 workers
	TCP         bool     // the first listener forwards connections to the workers
	Packet      int      // AJP packet size in bytes, or 0 for HTTP workers
	Hosts       []string // virtual hosts, each with its own rules
	Static      bool     // serve pathStatic from a file
	ManyFiles   bool     // also serve the files below pathFiles
	Siblings    bool     // also serve pathScript, from a precompressed file
	WorkerTLS   bool     // the workers use HTTPS, with the same certificate
	Upload      bool     // a distant client sends a large request body
	Gzip        bool     // compress responses
	Limited     bool     // the application has concurrency limits that the load does not reach
	GRPC        bool     // pathCall uses HTTP/2 to the workers
	Idle        bool     // the load is thousands of idle connections
	LargeBody   bool     // responses are larger than the proxies' default buffers
	Zoned       bool     // every second worker is in another zone than the replica
	ManySites   bool     // 1,000 sites are declared; the workers serve 20, enough for the routing table to index them
	Algorithm   string   // if set, the directive that replaces round-robin for uneven workers, which serve no other paths
	Register    bool     // workers register over MCMP
	Modules     []module // httpd modules to load

	CompressedVisit bool // the peers compress a visit's text at their default level; quorate has its defaults
	PlainVisit      bool // no proxy compresses
	Cache           bool // cache the workers' responses
	CompressedCache bool // also compress them
}

// group is a set of workers that serve the same contexts. Only the first group receives traffic.
type group struct {
	Name     string
	Workers  []worker
	Contexts []string
}

type module struct{ Name, File string }

// peer describes one of the proxies that are compared.
type peer struct {
	name     string
	title    string
	program  string   // path, or name in PATH or sbin; empty if the benchmark provides the binary
	version  []string // arguments that print the version
	conf     string   // template file in conf/
	args     func(s *setup) []string
	register bool
	slow     bool   // far from the best, so a few rounds of the main scenarios suffice
	optional string // if set, the path of a file that must exist for the proxy to be measured
	modules  []string
	wrapper  []string // optional command that runs the program
	instance string   // distinguishes the directories of processes that run at the same time
}

const (
	floor   = "floor"   // the minimal relay, which is the reference for all proxies
	against = "against" // the second quorate build, which the -against flag specifies
)

// currentNginx is where .ci/install puts conda-forge's nginx.
const currentNginx = "/opt/nginx/sbin/nginx"

// isCompetitor reports whether the named peer is a proxy other than quorate.
func isCompetitor(name string) bool { return name != floor && name != against && name != "quorate" }

// minLogLines returns how many of the given requests the access log must list. Other proxies may
// lose 1%: HAProxy drops a line when its buffer is full.
func (p *peer) minLogLines(requests int) int {
	if isCompetitor(p.name) {
		return requests - requests/100
	}
	return requests
}

const httpdModules = "/usr/lib/apache2/modules/"

func defaultModules() []string {
	return []string{"mpm_event", "authz_core", "ssl", "socache_shmcb", "http2", "slotmem_shm", "proxy", "proxy_http", "proxy_wstunnel"}
}

// allPeers returns all proxies, in the order of the table columns.
func allPeers() []*peer {
	httpd := func(s *setup) []string { return []string{"-D", "FOREGROUND", "-f", s.Dir + "/httpd.conf"} }
	quorate := func(s *setup) []string { return []string{"serve", "--config", s.Dir + "/quorate.yaml"} }
	nginx := func(s *setup) []string {
		return []string{"-p", s.Dir, "-e", s.Dir + "/error.log", "-c", s.Dir + "/nginx.conf"}
	}
	return []*peer{
		{name: floor, title: "Floor",
			args: func(s *setup) []string {
				args := []string{floor, loopbackAddress(s.Port)}
				for _, w := range s.Groups[0].Workers {
					args = append(args, w.HTTPAddress)
				}
				return args
			}},
		{name: "haproxy", title: "HAProxy", program: "haproxy", version: []string{"-v"}, conf: "haproxy.cfg",
			args: func(s *setup) []string { return []string{"-db", "-f", s.Dir + "/haproxy.cfg"} }},
		{name: "nginx", title: "nginx", program: "nginx", version: []string{"-v"}, conf: "nginx.conf", args: nginx},
		{name: "nginx-current", title: "nginx", program: currentNginx, version: []string{"-v"}, conf: "nginx.conf", args: nginx,
			optional: currentNginx},
		{name: "httpd", title: "httpd", program: "apache2", version: []string{"-v"}, conf: "httpd.conf", args: httpd, slow: true,
			modules: append(defaultModules(), "proxy_balancer", "lbmethod_byrequests", "proxy_hcheck")},
		{name: "mod_proxy_cluster", title: "mod_proxy_cluster", program: "apache2", version: []string{"-v"}, conf: "httpd.conf", args: httpd, slow: true,
			register: true, optional: httpdModules + "mod_proxy_cluster.so",
			modules: append(defaultModules(), "proxy_hcheck", "manager", "proxy_cluster")},
		{name: "caddy", title: "Caddy", program: "caddy", version: []string{"version"}, conf: "Caddyfile", slow: true,
			args: func(s *setup) []string {
				return []string{"run", "--adapter", "caddyfile", "--config", s.Dir + "/Caddyfile"}
			}},
		{name: against, title: "quorate (baseline)", version: []string{"version"}, conf: "quorate.yaml", register: true, args: quorate},
		{name: "quorate", title: "quorate", version: []string{"version"}, conf: "quorate.yaml", register: true, args: quorate},
	}
}

// findProgram returns the path of a program. It also searches the sbin directories, which Debian
// omits from an ordinary user's PATH.
func findProgram(program string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	for _, dir := range []string{"/usr/sbin", "/sbin", "/usr/local/sbin"} {
		if path, err := exec.LookPath(filepath.Join(dir, program)); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed; run .ci/install bench", program)
}

var versionPattern = regexp.MustCompile(`\d+\.\d+[0-9A-Za-z.+~-]*|\bdev\b|\b[0-9a-f]{7,}\b`)

// versionOf runs program with args and extracts the version number from its output.
func versionOf(program string, args []string) (string, error) {
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, outputTail(out))
	}
	line, _, _ := bytes.Cut(out, []byte("\n"))
	if v := versionPattern.Find(line); v != nil {
		return string(v), nil
	}
	return strings.TrimSpace(string(line)), nil
}

// writeConfig writes the proxy's configuration to s.Dir.
func (p *peer) writeConfig(s *setup) error {
	modules := p.modules
	if s.Packet > 0 && p.name == "httpd" {
		modules = append(slices.Clone(modules), "proxy_ajp", "env")
	}
	for _, m := range modules {
		s.Modules = append(s.Modules, module{m, httpdModules + "mod_" + m + ".so"})
	}
	if s.Table {
		if err := os.WriteFile(s.Dir+"/contexts.map", contextMap(s.Groups), 0o644); err != nil {
			return err
		}
	}
	if s.Static {
		if err := writeStaticFile(s.Dir); err != nil {
			return err
		}
	}
	if s.Siblings {
		if err := writePrecompressedFile(s.Dir); err != nil {
			return err
		}
	}
	if s.ManyFiles {
		if err := writeStaticFiles(s.Dir, fileCount); err != nil {
			return err
		}
	}
	if p.conf == "" {
		return nil
	}
	t, err := template.ParseFS(confFiles, "conf/"+p.conf)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := t.ExecuteTemplate(&b, p.conf, s); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.Dir, p.conf), b.Bytes(), 0o644)
}

// contextMap returns the HAProxy map file from context paths to groups.
func contextMap(groups []group) []byte {
	var b bytes.Buffer
	for _, g := range groups {
		for _, c := range g.Contexts {
			fmt.Fprintf(&b, "%s/ %s\n", c, g.Name)
		}
	}
	return b.Bytes()
}

// groupsOf assigns contexts to workers. The first four workers serve the context that the load
// generator requests. If the table argument is true, the remaining workers form groups of about 50,
// with 50 contexts each.
func groupsOf(workers []worker, table bool) []group {
	groups := []group{{Name: "g0", Workers: workers[:4], Contexts: []string{contextReal}}}
	if !table {
		return groups
	}
	const together, contexts = 50, 50
	for i := 1; i < contexts; i++ {
		groups[0].Contexts = append(groups[0].Contexts, fmt.Sprintf("%s%d", contextReal, i))
	}
	for rest := workers[4:]; len(rest) > 0; {
		n := min(together, len(rest))
		g := group{Name: fmt.Sprintf("g%d", len(groups)), Workers: rest[:n]}
		for i := range contexts {
			g.Contexts = append(g.Contexts, fmt.Sprintf("/shop%dc%d", len(groups), i))
		}
		groups, rest = append(groups, g), rest[n:]
	}
	return groups
}
