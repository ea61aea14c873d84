package compare

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/textfmt"
)

// Registered holds what workers have registered with mod_cluster. It affects routing, but appears in no file.
type Registered struct {
	Contexts []string
	Hosts    []string
}

// UsesModCluster reports whether workers can register with an httpd. The items come from migrate.Convert.
func UsesModCluster(items []migrate.Item) bool {
	return slices.ContainsFunc(items, func(it migrate.Item) bool {
		name := strings.ToLower(it.Directive)
		return (name == "enablemcmpreceive" || name == "enablemcpmreceive") && it.Kind != migrate.Needless
	})
}

// MCMPListeners returns the MCMP ports of an httpd configuration on the given host. It ignores the addresses
// in the configuration, which can be a copy from another machine.
func MCMPListeners(items []migrate.Item, host string) (listeners []Proxy) {
	for _, it := range items {
		if strings.EqualFold(it.Directive, "Listen") && strings.Contains(it.Path, "mcmp.listeners") {
			address, _, _ := strings.Cut(strings.ReplaceAll(it.Value, `"`, ""), " ")
			listeners = append(listeners, Proxy{"http", host, address[strings.LastIndex(address, ":")+1:]})
		}
	}
	return listeners
}

// ReadRegistered sends INFO to the MCMP listeners of one proxy, and returns the first reply that has a context.
func (o *Options) ReadRegistered(ctx context.Context, listeners []Proxy) (Registered, error) {
	failure := errors.New("the httpd configuration has no separate MCMP port")
	for _, p := range listeners {
		registered, err := o.sendInfo(ctx, p)
		if err == nil {
			return registered, nil
		}
		failure = fmt.Errorf("INFO to %s: %s", p, textfmt.Plain(err.Error()))
	}
	return Registered{}, failure
}

func (o *Options) sendInfo(ctx context.Context, p Proxy) (Registered, error) {
	const maxReplyBytes = 256 << 20
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "INFO", p.String()+"/", nil)
	if err != nil {
		return Registered{}, err
	}
	transport := &http.Transport{TLSClientConfig: o.TLS, DisableKeepAlives: true} // follows no redirects
	reply, err := transport.RoundTrip(request)
	if err != nil {
		return Registered{}, err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return Registered{}, fmt.Errorf("status %d", reply.StatusCode)
	}
	return parseInfo(http.MaxBytesReader(nil, reply.Body, maxReplyBytes))
}

var (
	infoContext = regexp.MustCompile(`^Context: \[[^\]]*\], Context: (/.*), Status: `)
	infoAlias   = regexp.MustCompile(`^Vhost: \[[^\]]*\], Alias: (.*)`)
)

// parseInfo reads the text form of INFO. It omits the default aliases of Tomcat and WildFly, for which a proxy has no certificate.
func parseInfo(reply io.Reader) (r Registered, _ error) {
	lines := bufio.NewScanner(reply)
	for lines.Scan() {
		if m := infoContext.FindStringSubmatch(lines.Text()); m != nil {
			r.Contexts = append(r.Contexts, m[1])
		}
		if m := infoAlias.FindStringSubmatch(lines.Text()); m != nil {
			host := HostName(wildcards.Replace(m[1]))
			if host != "" && host != "localhost" && host != "default-host" && m[1] != "*" {
				r.Hosts = append(r.Hosts, host)
			}
		}
	}
	if lines.Err() == nil && len(r.Contexts) == 0 {
		return r, errors.New("no worker has registered a context")
	}
	return r, lines.Err()
}

// Count returns the number of distinct contexts.
func (r Registered) Count() int { return len(distinct(r.Contexts)) }

// AddTo adds every context under every host: the registered ones, the given ones and those of the requests.
// It also omits the trailing slash, because a worker redirects that request even if the application has no start page.
func (r Registered) AddTo(requests []Request, hosts []string) []Request {
	hosts = slices.Concat(hosts, r.Hosts)
	for _, request := range requests {
		hosts = append(hosts, request.Host)
	}
	hosts = distinct(hosts)
	for _, path := range distinct(r.Contexts) {
		base := escape(strings.TrimSuffix(path, "/"), unsafeInPath)
		for _, host := range hosts {
			requests = append(requests, Request{"GET", host, base + "/"})
			if base != "" {
				requests = append(requests, Request{"GET", host, base})
			}
		}
	}
	slices.SortFunc(requests, byTarget)
	return slices.Compact(requests)
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
