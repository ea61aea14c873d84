package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/server"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
)

// globals are the streams and flags that the subcommands share.
type globals struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	noColor        bool
	output         string
	noPager        bool

	file string // --config
	set  []string

	addr, tokenFile, caFile, certFile, keyFile string
}

// configFlags are the flags of commands that read a configuration.
func (g *globals) configFlags(c *cobra.Command) {
	c.Flags().StringVar(&g.file, "config", os.Getenv("QUORATE_CONFIG"), "configuration `FILE` (QUORATE_CONFIG)")
	c.Flags().StringArrayVar(&g.set, "set", nil, "override a setting, as `KEY=VALUE`; repeatable")
	c.Flags().Var(levelFlag{g}, "log-level", "log `LEVEL`: debug, info, warn or error (overrides log.level)")
}

// levelFlag sets the key log.level.
type levelFlag struct{ g *globals }

func (levelFlag) String() string { return "" }
func (levelFlag) Type() string   { return "LEVEL" }
func (f levelFlag) Set(s string) error {
	f.g.set = append(f.g.set, "log.level="+s)
	return nil
}

// read reads the configuration from flags, environment and file.
func (g *globals) read() (*config.Config, error) {
	c, err := config.Load(config.Source{File: g.file, Set: g.set, Env: os.Environ()})
	if err == nil {
		err = server.CheckFiles(c)
	}
	if err != nil {
		me := userName()
		adviseReaders(err, readerOf(me), me)
	}
	return c, err
}

// load is read for a command. It prints warnings, and its errors are printed as package config
// words them.
func (g *globals) load() (*config.Config, error) {
	c, err := g.read()
	if err != nil {
		return nil, server.ConfigError{Err: ownText{err}}
	}
	g.warn(c)
	return c, nil
}

func (g *globals) warn(c *config.Config) {
	for _, w := range c.Warnings {
		g.warning(w)
	}
}

func (g *globals) warning(what string) {
	say(g.stderr, textfmt.Fold(g.stderr, "quorate: warning: "+what, "  ")+"\n")
}

// unconfirmed warns of replicas that have not applied a change.
func (g *globals) unconfirmed(names []string) {
	if len(names) > 0 {
		g.warning("not confirmed by " + strings.Join(names, ", ") + ": requests arriving there may still be routed as before")
	}
}

// clientFlags are the flags of commands that ask a running replica.
func (g *globals) clientFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&g.addr, "addr", envOr("QUORATE_ADDR", defaultAddr), "admin address of a replica, `HOST:PORT` or URL (QUORATE_ADDR)")
	f.StringVar(&g.tokenFile, "token-file", os.Getenv("QUORATE_TOKEN_FILE"), "`FILE` that contains the admin token (QUORATE_TOKEN_FILE)")
	f.StringVar(&g.caFile, "ca-file", "", "CA certificate bundle (PEM `FILE`)")
	f.StringVar(&g.certFile, "cert-file", "", "client certificate for mutual TLS (PEM `FILE`)")
	f.StringVar(&g.keyFile, "key-file", "", "private key of the client certificate (PEM `FILE`)")
	g.outputFlag(c)
}

func (g *globals) outputFlag(c *cobra.Command) {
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

// printJSON prints a value on one line, with < and > as they are.
func (g *globals) printJSON(v any) error {
	e := json.NewEncoder(g.stdout)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

func envOr(key, other string) string {
	if v := os.Getenv(key); v != "" {
		return v
	}
	return other
}

// colour says whether to print status words in colour: on a terminal, unless a flag or the
// environment forbids it.
func (g *globals) colour() textfmt.Colour {
	return textfmt.Colour(textfmt.IsTerminal(g.stdout) && !g.noColor && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb")
}

func (g *globals) stderrTerminal() bool { return textfmt.IsTerminal(g.stderr) }

// zone is that of the times that a command prints. On a terminal they are the reader's own. Elsewhere they are
// in UTC, as in logs and JSON.
func (g *globals) zone() *time.Location {
	if textfmt.IsTerminal(g.stdout) {
		return time.Local
	}
	return time.UTC
}
