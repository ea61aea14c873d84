package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/textfmt"
)

func migrateCommand(g *cmdutil.Globals) *cobra.Command {
	var o httpdFlags
	var verbose bool
	c := &cobra.Command{
		Use:     "migrate FILE|DIR...",
		Short:   "Convert an httpd, mod_jk or WildFly configuration",
		GroupID: cmdutil.GroupStart,
		Long: `DIR is /etc/httpd, /etc/apache2 or a copy. The result goes to stdout, secrets to
separate files and a report to stderr: = copied, ~ converted, - not needed,
! manual step. The exit code is 3 if there are manual steps. Review the entries
marked "open now" or "closed now" first: they could not be converted, and may
restrict access. Then verify the result with quorate compare.`,
		Example: `  quorate migrate /etc/httpd > quorate.yaml
  quorate migrate --env SHOP=shop.example -D TLS httpd.conf > quorate.yaml
  quorate migrate httpd.conf workers.properties > quorate.yaml
  quorate migrate standalone-load-balancer.xml > quorate.yaml`,
		Args: cobra.MinimumNArgs(1),
		RunE: cmdutil.InterruptibleCommand(func(_ *cobra.Command, args []string) error {
			dir, err := filepath.Abs(o.Secrets)
			if err != nil {
				return err
			}
			o.Secrets = dir
			r, err := o.convert(args)
			if err != nil {
				return localconfig.Error{Err: err}
			}
			if len(r.Secrets) > 0 {
				if err := fsutil.MkdirPrivate(dir); err != nil {
					return err
				}
			}
			for _, s := range r.Secrets {
				if err := writeSecretFile(filepath.Join(dir, s.Name), s.Text); err != nil {
					return err
				}
			}
			if g.Format == "json" {
				e := json.NewEncoder(g.Stdout)
				e.SetIndent("", "  ")
				err = e.Encode(map[string]any{"yaml": string(r.Document), "report": r.Items, "warnings": r.Warnings, "hints": r.Hints})
			} else if _, err = textfmt.Exact(g.Stdout).Write(r.Document); err == nil {
				fmt.Fprint(g.Stderr, r.Report(verbose))
			}
			if err == nil && r.Count(migrate.Manual) > 0 {
				return exit.Code(3)
			}
			return err
		}),
	}
	o.addFlags(c)
	c.Flags().StringVar(&o.Secrets, "secrets", ".", "write the secret files to `DIR`")
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "report every directive, including those that are not needed, and show hints about defaults")
	g.AddOutputFlag(c)
	return c
}

// httpdFlags holds the flags with which migrate and compare read the old configuration.
type httpdFlags struct {
	migrate.Options
	env []string
}

func (o *httpdFlags) addFlags(c *cobra.Command) {
	c.Flags().StringArrayVarP(&o.Defines, "define", "D", nil, "define `NAME` for <IfDefine>, like httpd -D (repeatable)")
	c.Flags().StringArrayVar(&o.env, "env", nil, "set an httpd environment variable or a WildFly system property as `NAME=VALUE`; NAME alone uses the current environment (repeatable)")
	c.Flags().StringArrayVar(&o.EnvFiles, "env-file", nil, "read environment variables from `FILE`, such as /etc/sysconfig/httpd (repeatable)")
	c.Flags().StringArrayVar(&o.Modules, "module", nil, "treat the httpd module `NAME`, such as ssl, as loaded (repeatable)")
	c.Flags().StringVar(&o.Root, "root", "", "resolve absolute paths in `DIR`, a copy of httpd's directory or of the host's file system")
}

func (o *httpdFlags) convert(names []string) (_ *migrate.Result, err error) {
	if o.Env, err = parseEnvFlags(o.env); err != nil {
		return nil, err
	}
	return migrate.Convert(osFiles{}, names, o.Options)
}

// parseEnvFlags parses the NAME=VALUE arguments of --env. As with docker, a bare NAME takes its
// value from the current environment.
func parseEnvFlags(given []string) (map[string]string, error) {
	all := map[string]string{}
	for _, v := range given {
		name, value, ok := strings.Cut(v, "=")
		if !ok {
			value, ok = os.LookupEnv(name)
		}
		if !ok || name == "" {
			return nil, fmt.Errorf("--env %s: must be NAME=VALUE, or the name of an environment variable that is set", name)
		}
		all[name] = value
	}
	return all, nil
}

// writeSecretFile creates a file that only its owner can read. If the file already exists, it must
// have the same contents.
func writeSecretFile(name string, text []byte) error {
	f, err := fsutil.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		old, err := os.ReadFile(name)
		if err == nil && !bytes.Equal(old, text) {
			err = fmt.Errorf("%s already exists with different contents: specify another directory with --secrets", name)
		}
		return err
	}
	if err != nil {
		return cmdutil.WithMkdirHint(err, name)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// maxMigrateFileBytes limits the size of an input file. A larger file is unlikely to be a
// configuration, and is probably a log.
const maxMigrateFileBytes = 8 << 20

// osFiles implements migrate.Files on the local file system.
type osFiles struct{}

func (osFiles) ReadFile(name string) ([]byte, error)  { return textfile.Read(name, maxMigrateFileBytes) }
func (osFiles) Glob(pattern string) ([]string, error) { return filepath.Glob(pattern) }
func (osFiles) Readlink(name string) (string, error)  { return os.Readlink(name) }
