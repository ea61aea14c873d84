package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// An endpoint is one address of --addr.
type endpoint struct {
	addr     string // the address for error messages: as the user gave it, plus any implied port
	portless bool   // --addr had no port
	base     string // base URL
}

// parseEndpoints parses a comma-separated list of addresses. The secure argument selects the default scheme.
func parseEndpoints(list string, secure bool) (all []endpoint, err error) {
	for addr := range strings.SplitSeq(list, ",") {
		addr = strings.TrimSpace(addr)
		c := endpoint{addr: addr, base: strings.TrimSuffix(addr, "/")}
		short := !strings.Contains(c.base, "://")
		if short {
			scheme := "http://"
			if secure {
				scheme = "https://"
			}
			if strings.HasPrefix(c.base, ":") {
				c.base = "127.0.0.1" + c.base
			}
			c.base = scheme + c.base
		}
		u, err := url.Parse(c.base)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || !validPort(u.Port()) {
			return nil, usageError{fmt.Errorf("--addr: %q: must be HOST:PORT or an http or https URL", addr)}
		}
		// Without a port, use 80 or 443 as a URL would, because a proxy may be in front of the admin
		// listener.
		if short && u.Port() == "" {
			c.addr = net.JoinHostPort(u.Hostname(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
			c.portless = true
		}
		all = append(all, c)
	}
	return all, nil
}

// validPort reports whether p is a port number or empty.
func validPort(p string) bool {
	_, err := strconv.ParseUint(p, 10, 16)
	return p == "" || err == nil
}

// probeTimeout is how long one of several replicas has to respond before the next is tried.
const probeTimeout = 2 * time.Second

// selectEndpoint keeps the current replica if it responds, and otherwise moves to the next one that does. It
// probes before every request, so that a change is never sent twice.
func (c *apiClient) selectEndpoint(ctx context.Context) error {
	if len(c.endpoints) < 2 {
		return nil
	}
	probe := *c.http
	probe.Timeout = probeTimeout
	var failures []string
	start := slices.Index(c.endpoints, c.endpoint)
	for i := range c.endpoints {
		next := apiClient{endpoint: c.endpoints[(start+i)%len(c.endpoints)], http: &probe}
		_, _, err := next.roundTrip(ctx, "GET", "/health/live", nil)
		if err == nil {
			if c.endpoint = next.endpoint; i > 0 {
				c.warn(strings.Join(failures, "; ") + "; using " + c.addr)
			}
			return nil
		} else if ctx.Err() != nil {
			return err
		}
		failures = append(failures, err.Error())
	}
	return errors.New("no replica responded: " + strings.Join(failures, "; "))
}

// addReplicaFlags is addClientFlags for a command that concerns one particular replica. Of several addresses,
// it uses only the first.
func (g *globals) addReplicaFlags(c *cobra.Command) {
	g.addClientFlags(c)
	c.Flags().Lookup("addr").Usage = "admin address of the replica, `HOST:PORT` or URL; the first of a list (QUORATE_ADDR)"
	connect := c.PreRunE
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		g.addr, _, _ = strings.Cut(g.addr, ",")
		return connect(cmd, args)
	}
}
