package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// An adminAddress is one address of --addr.
type adminAddress struct {
	addr     string // the address for error messages: as the user gave it, plus any implied port
	portless bool   // --addr had no port
	base     string // base URL
}

func (a adminAddress) usesTLS() bool { return strings.HasPrefix(a.base, "https://") }

// parseAdminAddresses parses a comma-separated list of addresses. The secure argument selects the default scheme.
func parseAdminAddresses(list string, secure bool) (all []adminAddress, err error) {
	for addr := range strings.SplitSeq(list, ",") {
		e, err := parseAdminAddress(strings.TrimSpace(addr), secure)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// parseAdminAddress parses HOST, HOST:PORT or a URL. Only a URL defaults to the port of its scheme. For a
// bare host, that port is usually a traffic listener, which would pass the token to an application.
func parseAdminAddress(addr string, secure bool) (adminAddress, error) {
	e := adminAddress{addr: addr, base: strings.TrimSuffix(addr, "/")}
	isURL := strings.Contains(addr, "://")
	if !isURL {
		if ip, err := netip.ParseAddr(e.base); err == nil && ip.Is6() {
			e.base = "[" + strings.Replace(e.base, "%", "%25", 1) + "]"
		} else if strings.HasPrefix(e.base, ":") {
			e.base = "127.0.0.1" + e.base
		}
		scheme := "http://"
		if secure {
			scheme = "https://"
		}
		e.base = scheme + e.base
	}
	u, err := url.Parse(e.base)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Hostname() == "" || !validPort(u.Port()) {
		return adminAddress{}, usageError{fmt.Errorf("--addr: %q: must be HOST:PORT or an http or https URL", addr)}
	}
	if !isURL && u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), defaultPort)
		e = adminAddress{addr: u.Host, base: u.String(), portless: true}
	}
	return e, nil
}

// validPort reports whether p is a port number or empty.
func validPort(p string) bool {
	_, err := strconv.ParseUint(p, 10, 16)
	return p == "" || err == nil
}

// probeTimeout is how long one of several replicas has to respond before the next is tried.
const probeTimeout = 2 * time.Second

// selectAddress keeps the current replica if it responds, and otherwise moves to the next one that does. It
// probes before every request, so that a change is never sent twice.
func (c *apiClient) selectAddress(ctx context.Context) error {
	if c.search != nil {
		return c.findOnHost(ctx)
	}
	if len(c.addresses) < 2 {
		return nil
	}
	probe := *c.http
	probe.Timeout = probeTimeout
	var failures []string
	start := slices.Index(c.addresses, c.adminAddress)
	for i := range c.addresses {
		next := apiClient{adminAddress: c.addresses[(start+i)%len(c.addresses)], http: &probe, tls: c.tls}
		_, _, err := next.roundTrip(ctx, api.CheckLive.Request(endpoint.None{}))
		if err == nil {
			c.adminAddress = next.adminAddress
			if i > 0 {
				c.warn(strings.Join(failures, "; ") + "; using " + c.addr)
			}
			return nil
		}
		if ctx.Err() != nil {
			return err
		}
		failures = append(failures, err.Error())
	}
	return errors.New("no replica responded: " + strings.Join(failures, "; "))
}

// skipAddress makes the next request start with the address after the current one.
func (c *apiClient) skipAddress() {
	next := slices.Index(c.addresses, c.adminAddress) + 1
	c.adminAddress = c.addresses[next%len(c.addresses)]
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
