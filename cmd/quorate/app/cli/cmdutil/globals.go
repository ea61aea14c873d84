// Package cmdutil has the flags, the state and the helpers that several groups of commands share.
package cmdutil

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
)

// DefaultMCMPPort is the port of an address in --mcmp that has none.
const DefaultMCMPPort = "6666"

// Globals holds the streams and flags that the subcommands share.
type Globals struct {
	output.Streams
	client.Options

	NoFiles bool           // config check --no-files
	Client  *client.Client // set before a command with AddClientFlags runs
}

// AddConfigFlags adds the flags of commands that read a configuration.
func (g *Globals) AddConfigFlags(c *cobra.Command) {
	c.Flags().StringVar(&g.ConfigFile, "config", os.Getenv("QUORATE_CONFIG"), "configuration `FILE` (QUORATE_CONFIG)")
	c.Flags().StringArrayVar(&g.Set, "set", nil, "override a setting, as `KEY=VALUE`; repeatable")
	c.Flags().Var(levelFlag{g}, "log-level", "log `LEVEL`: debug, info, warn or error (overrides log.level)")
}

// levelFlag implements --log-level as shorthand for --set log.level=LEVEL.
type levelFlag struct{ g *Globals }

func (levelFlag) String() string { return "" }
func (levelFlag) Type() string   { return "LEVEL" }
func (f levelFlag) Set(s string) error {
	f.g.Set = append(f.g.Set, "log.level="+s)
	return nil
}

// ReadConfig loads the configuration from the flags, the environment and the file, and checks the
// files that it refers to.
func (g *Globals) ReadConfig() (*config.Config, error) {
	c, err := config.Load(config.Source{File: g.ConfigFile, Set: g.Set, Env: os.Environ(), NoFiles: g.NoFiles})
	if err == nil && !g.NoFiles {
		err = localconfig.CheckFiles(c)
	}
	if err != nil {
		me := client.UserName()
		addPermissionAdvice(err, configReader(me), me)
	}
	return c, err
}

// LoadConfig is like ReadConfig, but also prints the warnings. It wraps an error so that it is
// printed without a prefix and results in exit code 2.
func (g *Globals) LoadConfig() (*config.Config, error) {
	c, err := g.ReadConfig()
	if err != nil {
		return nil, localconfig.Error{Err: exit.Unprefixed(err)}
	}
	g.PrintConfigWarnings(c)
	return c, nil
}

// PrintConfigWarnings prints the warnings of a loaded configuration.
func (g *Globals) PrintConfigWarnings(c *config.Config) {
	for _, w := range c.Warnings {
		g.PrintWarning(w)
	}
}

// WarnUnconfirmed prints a warning about replicas that have not confirmed a change.
func (g *Globals) WarnUnconfirmed(names []string) {
	if len(names) > 0 {
		g.PrintWarning("not confirmed by " + strings.Join(names, ", ") + ": requests arriving there may still be routed as before")
	}
}

// AddClientFlags adds the flags of a command that connects to a running replica through g.Client.
func (g *Globals) AddClientFlags(c *cobra.Command) {
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		g.Client, err = g.NewClient(&g.Streams)
		return err
	}
	f := c.Flags()
	g.Addr = cmp.Or(os.Getenv("QUORATE_ADDR"), client.DefaultAddr)
	f.Var(addrFlag{g}, "addr", "admin address of a replica, `HOST:PORT` or URL; with a comma-separated list, the first that responds (QUORATE_ADDR)")
	f.StringVar(&g.TokenFile, "token-file", os.Getenv("QUORATE_TOKEN_FILE"), "`FILE` that contains the admin token (QUORATE_TOKEN_FILE)")
	g.AddTLSFlags(f)
	f.Lookup("ca-file").Usage = "CA certificate bundle, as a PEM `FILE` (QUORATE_CA_FILE)"
	g.AddOutputFlag(c)
}

// addrFlag implements --addr. It notes that it was given, because even the default address then
// overrules the host's configuration.
type addrFlag struct{ g *Globals }

func (f addrFlag) String() string { return f.g.Addr }
func (addrFlag) Type() string     { return "string" }
func (f addrFlag) Set(s string) error {
	f.g.Addr = s
	f.g.IsAddrGiven = true
	return nil
}

// AddTLSFlags adds the flags that ClientTLS reads.
func (g *Globals) AddTLSFlags(f *pflag.FlagSet) {
	f.StringVar(&g.CAFile, "ca-file", "", "CA certificate bundle (PEM `FILE`)")
	f.StringVar(&g.CertFile, "cert-file", "", "client certificate for mutual TLS (PEM or PKCS#12 `FILE`)")
	f.StringVar(&g.KeyFile, "key-file", "", "private key of the client certificate (PEM `FILE`)")
	f.StringVar(&g.KeyPasswordFile, "key-password-file", "", "`FILE` that contains the password of the key or keystore")
}

// AddOutputFlag adds --output, which sets g.Format.
func (g *Globals) AddOutputFlag(c *cobra.Command) {
	g.Format = "text"
	c.Flags().VarP(outputFlag{g}, "output", "o", "output format: text or json")
}

type outputFlag struct{ g *Globals }

func (f outputFlag) String() string {
	if f.g == nil {
		return ""
	}
	return f.g.Format
}
func (outputFlag) Type() string { return "FORMAT" }
func (f outputFlag) Set(s string) error {
	if s != "text" && s != "json" {
		return fmt.Errorf("must be text or json")
	}
	f.g.Format = s
	return nil
}

// WarnTargetUnconfirmed is like WarnUnconfirmed, for a change that concerns only one target.
func (g *Globals) WarnTargetUnconfirmed(target view.Target, names []string) {
	if len(names) > 0 {
		fmt.Fprintf(g.Stderr, "quorate: warning: not confirmed by %s: requests for %s that arrive there may still be routed as before\n", strings.Join(names, ", "), target)
	}
}

// AddReplicaFlags is AddClientFlags for a command that concerns one particular replica. Of several addresses,
// it uses only the first.
func (g *Globals) AddReplicaFlags(c *cobra.Command) {
	g.AddClientFlags(c)
	c.Flags().Lookup("addr").Usage = "admin address of the replica, `HOST:PORT` or URL; the first of a list (QUORATE_ADDR)"
	connect := c.PreRunE
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		g.Addr, _, _ = strings.Cut(g.Addr, ",")
		return connect(cmd, args)
	}
}

// AddPagerFlag adds --no-pager, for a command that calls WithPager.
func (g *Globals) AddPagerFlag(c *cobra.Command) {
	c.Flags().BoolVar(&g.NoPager, "no-pager", false, "do not pipe long output through $PAGER")
}
