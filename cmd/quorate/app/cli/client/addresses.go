package client

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/endpoint"
)

// An adminAddress is one address of --addr.
type adminAddress struct {
	Addr     string // the address for error messages: as the user gave it, plus any implied port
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
	e := adminAddress{Addr: addr, base: strings.TrimSuffix(addr, "/")}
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
	if !isHTTP || u.Hostname() == "" || !ValidPort(u.Port()) {
		return adminAddress{}, exit.Usagef("--addr: %q: must be HOST:PORT or an http or https URL", addr)
	}
	if !isURL && u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), DefaultPort)
		e = adminAddress{Addr: u.Host, base: u.String(), portless: true}
	}
	return e, nil
}

// ValidPort reports whether p is a port number or empty.
func ValidPort(p string) bool {
	_, err := strconv.ParseUint(p, 10, 16)
	return p == "" || err == nil
}

// probeTimeout is how long one of several replicas has to respond before the next is tried.
const probeTimeout = 2 * time.Second

// selectAddress keeps the current replica if it responds, and otherwise moves to the next one that does. It
// probes before every request, so that a change is never sent twice.
func (c *Client) selectAddress(ctx context.Context) error {
	if c.search != nil {
		return c.findOnHost(ctx)
	}
	if len(c.addresses) < 2 {
		return nil
	}
	probe := *c.HTTP
	probe.Timeout = probeTimeout
	var failures []string
	start := slices.Index(c.addresses, c.adminAddress)
	for i := range c.addresses {
		next := Client{adminAddress: c.addresses[(start+i)%len(c.addresses)], HTTP: &probe, tls: c.tls}
		_, _, err := next.RoundTrip(ctx, api.CheckLive.Request(endpoint.None{}))
		if err == nil {
			c.adminAddress = next.adminAddress
			if i > 0 {
				c.out.PrintWarning(strings.Join(failures, "; ") + "; using " + c.Addr)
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
func (c *Client) skipAddress() {
	next := slices.Index(c.addresses, c.adminAddress) + 1
	c.adminAddress = c.addresses[next%len(c.addresses)]
}
