package cmdutil

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
)

// RequestFlags holds the flags of `why` and `replay why` that describe a request. Instead of --host
// and --path, the commands accept a URL, in which the scheme and the host are optional.
type RequestFlags struct {
	host, path     string
	cookies        []string
	headers        []string
	at             string
	method, scheme string
	client         string
	port           int
	certificate    bool
}

// AddFlags adds the flags to c.
func (f *RequestFlags) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&f.host, "host", "", "request `HOST`")
	c.Flags().StringVar(&f.path, "path", "/", "request `PATH`, including any query string")
	c.Flags().StringArrayVar(&f.cookies, "cookie", nil, "request `COOKIE`, as NAME=VALUE; repeatable")
	c.Flags().StringArrayVarP(&f.headers, "header", "H", nil, "request `HEADER`, as 'NAME: VALUE'; repeatable")
	c.Flags().StringVar(&f.at, "at", "", "use the state at `TIME`: "+history.MomentHelp)
	c.Flags().StringVar(&f.method, "method", "GET", "request `METHOD`")
	c.Flags().StringVar(&f.client, "client", "127.0.0.1", "client IP `ADDRESS`")
	c.Flags().StringVar(&f.scheme, "scheme", "", "http, https or tcp (default: from the URL, otherwise https)")
	c.Flags().IntVar(&f.port, "port", 0, "listener `PORT` (default: from the URL)")
	c.Flags().BoolVar(&f.certificate, "certificate", false, "assume a valid client certificate")
}

// BuildRequest validates the flags and the optional URL argument, and returns the request that they
// describe.
func (f *RequestFlags) BuildRequest(c *cobra.Command, args []string) (api.WhyRequest, error) {
	q := api.WhyRequest{Host: f.host, Path: f.path, Cookies: f.cookies, Headers: f.headers, At: f.at,
		Method: f.method, Scheme: f.scheme, Port: f.port, Certificate: f.certificate}
	var err error
	if q.Client, err = netip.ParseAddr(f.client); err != nil {
		return q, exit.Usagef("--client %q: must be an IP address", f.client)
	}
	if q.Port < 0 || q.Port > 65535 {
		return q, exit.Usagef("--port: %d: must be 1 to 65535", q.Port)
	}
	for _, line := range q.Headers {
		if err := api.CheckHeader(line); err != nil {
			return q, exit.Usagef("--header %q: %w", line, err)
		}
	}
	if !slices.Contains([]string{"", "http", "https", fsm.TypeTCP}, q.Scheme) {
		return q, exit.Usagef("--scheme %q: must be http, https or tcp", f.scheme)
	}
	if len(args) == 0 {
		if !c.Flags().Changed("host") && !c.Flags().Changed("path") {
			return q, exit.Usagef("%s requires a URL, or --host and --path", c.Name())
		}
		return q, nil
	}
	if c.Flags().Changed("host") || c.Flags().Changed("path") {
		return q, exit.Usagef("specify either a URL or --host and --path, not both")
	}
	if requestlog.LooksLikeID(args[0]) {
		return q, exit.Usage(textfmt.WithHint(fmt.Errorf("%s is the ID of a request, not a URL", args[0]), "A running cluster can explain it: quorate why "+args[0]))
	}
	scheme, host, path, ok := api.SplitURL(args[0])
	if !ok {
		return q, exit.Usagef("%q: must be http://HOST/PATH, HOST/PATH or /PATH", args[0])
	}
	q.Host = host
	q.Path = path
	q.Scheme = cmp.Or(q.Scheme, scheme)
	return q, nil
}

// WithEarliestHint adds the earliest available point in time to an error about a time before the
// start of the history.
func WithEarliestHint(err error) error {
	if first := api.EarliestMoment(err); first != "" {
		return textfmt.WithHint(err, "Earliest available point in time: --at "+first)
	}
	return err
}
