package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// globals holds the streams and flags that the subcommands share.
type globals struct {
	noFiles        bool // config check --no-files
	stdin          io.Reader
	stdout, stderr io.Writer
	noColor        bool
	output         string
	noPager        bool

	file string // --config
	set  []string

	addr, tokenFile, caFile, certFile, keyFile, keyPasswordFile string

	workerTokenFile string // the agent sends this token in MCMP URLs, so it must never be tokenFile

	isAddrGiven bool // addr is from --addr

	noVerify bool       // --no-verify of `quorate health` and `quorate compare`
	client   *apiClient // set before a command with addClientFlags runs

	transport http.RoundTripper // if set, replaces that of the client
}

// addConfigFlags adds the flags of commands that read a configuration.
func (g *globals) addConfigFlags(c *cobra.Command) {
	c.Flags().StringVar(&g.file, "config", os.Getenv("QUORATE_CONFIG"), "configuration `FILE` (QUORATE_CONFIG)")
	c.Flags().StringArrayVar(&g.set, "set", nil, "override a setting, as `KEY=VALUE`; repeatable")
	c.Flags().Var(levelFlag{g}, "log-level", "log `LEVEL`: debug, info, warn or error (overrides log.level)")
}

// levelFlag implements --log-level as shorthand for --set log.level=LEVEL.
type levelFlag struct{ g *globals }

func (levelFlag) String() string { return "" }
func (levelFlag) Type() string   { return "LEVEL" }
func (f levelFlag) Set(s string) error {
	f.g.set = append(f.g.set, "log.level="+s)
	return nil
}

// readConfig loads the configuration from the flags, the environment and the file, and checks the
// files that it refers to.
func (g *globals) readConfig() (*config.Config, error) {
	c, err := config.Load(config.Source{File: g.file, Set: g.set, Env: os.Environ(), NoFiles: g.noFiles})
	if err == nil && !g.noFiles {
		err = localconfig.CheckFiles(c)
	}
	if err != nil {
		me := userName()
		addPermissionAdvice(err, configReader(me), me)
	}
	return c, err
}

// loadConfig is like readConfig, but also prints the warnings. It wraps an error so that it is
// printed without a prefix and results in exit code 2.
func (g *globals) loadConfig() (*config.Config, error) {
	c, err := g.readConfig()
	if err != nil {
		return nil, localconfig.Error{Err: unprefixedError{err}}
	}
	g.printConfigWarnings(c)
	return c, nil
}

func (g *globals) printConfigWarnings(c *config.Config) {
	for _, w := range c.Warnings {
		g.printWarning(w)
	}
}

func (g *globals) printWarning(what string) { g.printNotice("warning: " + what) }

func (g *globals) printNotice(what string) {
	printWithTimeout(g.stderr, textfmt.Fold(g.stderr, "quorate: "+what, "  ")+"\n")
}

// warnUnconfirmed prints a warning about replicas that have not confirmed a change.
func (g *globals) warnUnconfirmed(names []string) {
	if len(names) > 0 {
		g.printWarning("not confirmed by " + strings.Join(names, ", ") + ": requests arriving there may still be routed as before")
	}
}

// addClientFlags adds the flags of a command that connects to a running replica through g.client.
func (g *globals) addClientFlags(c *cobra.Command) {
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		g.client, err = g.newClient()
		return err
	}
	f := c.Flags()
	g.addr = cmp.Or(os.Getenv("QUORATE_ADDR"), defaultAddr)
	f.Var(addrFlag{g}, "addr", "admin address of a replica, `HOST:PORT` or URL; with a comma-separated list, the first that responds (QUORATE_ADDR)")
	f.StringVar(&g.tokenFile, "token-file", os.Getenv("QUORATE_TOKEN_FILE"), "`FILE` that contains the admin token (QUORATE_TOKEN_FILE)")
	g.addTLSFlags(f)
	f.Lookup("ca-file").Usage = "CA certificate bundle, as a PEM `FILE` (QUORATE_CA_FILE)"
	g.addOutputFlag(c)
}

// addrFlag implements --addr. It notes that it was given, because even the default address then
// overrules the host's configuration.
type addrFlag struct{ g *globals }

func (f addrFlag) String() string { return f.g.addr }
func (addrFlag) Type() string     { return "string" }
func (f addrFlag) Set(s string) error {
	f.g.addr = s
	f.g.isAddrGiven = true
	return nil
}

// addTLSFlags adds the flags that clientTLS reads.
func (g *globals) addTLSFlags(f *pflag.FlagSet) {
	f.StringVar(&g.caFile, "ca-file", "", "CA certificate bundle (PEM `FILE`)")
	f.StringVar(&g.certFile, "cert-file", "", "client certificate for mutual TLS (PEM or PKCS#12 `FILE`)")
	f.StringVar(&g.keyFile, "key-file", "", "private key of the client certificate (PEM `FILE`)")
	f.StringVar(&g.keyPasswordFile, "key-password-file", "", "`FILE` that contains the password of the key or keystore")
}

func (g *globals) addOutputFlag(c *cobra.Command) {
	g.output = "text"
	c.Flags().VarP(outputFlag{g}, "output", "o", "output format: text or json")
}

type outputFlag struct{ g *globals }

func (f outputFlag) String() string {
	if f.g == nil {
		return ""
	}
	return f.g.output
}
func (outputFlag) Type() string { return "FORMAT" }
func (f outputFlag) Set(s string) error {
	if s != "text" && s != "json" {
		return fmt.Errorf("must be text or json")
	}
	f.g.output = s
	return nil
}

// printJSON prints v on one line, without escaping HTML characters.
func (g *globals) printJSON(v any) error {
	e := json.NewEncoder(g.stdout)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// printResult prints the raw API response with -o json, and otherwise the formatted line.
func (g *globals) printResult(raw []byte, format string, args ...any) error {
	if g.output != "json" {
		raw = fmt.Appendf(nil, format+"\n", args...)
	}
	return g.printRaw(raw)
}

// printRaw prints an API response as it is.
func (g *globals) printRaw(raw []byte) error {
	_, err := g.stdout.Write(raw)
	return err
}

// colourMode enables colour if standard output is a terminal, unless --no-color, NO_COLOR or
// TERM=dumb disables it.
func (g *globals) colourMode() textfmt.Colour {
	isDisabled := g.noColor || os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb"
	return textfmt.Colour(textfmt.IsTerminal(g.stdout) && !isDisabled)
}

func (g *globals) stderrTerminal() bool { return textfmt.IsTerminal(g.stderr) }

// timeZone returns the zone in which to print times: local time on a terminal, and otherwise UTC,
// as in logs and JSON.
func (g *globals) timeZone() *time.Location {
	if textfmt.IsTerminal(g.stdout) {
		return time.Local
	}
	return time.UTC
}
