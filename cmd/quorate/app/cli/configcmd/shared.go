package configcmd

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/textfmt"
)

// plainYAMLScalar matches the values that need no quotes in YAML.
var plainYAMLScalar = regexp.MustCompile(`^[A-Za-z0-9./_-]+$`)

// printClusterSettings fetches and prints the shared settings of the running cluster.
func printClusterSettings(ctx context.Context, g *cmdutil.Globals, at string) error {
	var q api.AtRequest
	if at != "" {
		m, err := g.ParseMoment(at)
		if err != nil {
			return exit.Usagef("--at: %w", err)
		}
		q.At = m.String()
	}
	replica, err := g.NewClient(&g.Streams)
	if err != nil {
		return err
	}
	all, raw, err := api.GetSettings.Call(ctx, replica, q)
	if err != nil {
		return fmt.Errorf("config print: %w", err)
	}
	if g.Format == "json" {
		return g.PrintRaw(raw)
	}
	printShared(textfmt.Exact(g.Stdout), &all)
	return nil
}

// printShared writes shared settings in the format of a configuration file, omitting default
// values.
func printShared(w io.Writer, all *api.SharedKeys) {
	fmt.Fprintf(w, "# Shared settings of the cluster at index %d. Default values are omitted.\n", all.Index)
	keys := slices.DeleteFunc(slices.Clone(all.Keys), func(k api.SharedKey) bool { return k.Value == k.Default })
	if len(keys) == 0 {
		fmt.Fprintln(w, "shared: {}")
		return
	}
	fmt.Fprintln(w, "shared:")
	around := ""
	for _, k := range keys {
		path := strings.Split(k.Key, ".")[1:]
		section := strings.Join(path[:len(path)-1], ".")
		indent := strings.Repeat("  ", len(path))
		if section != "" && section != around {
			fmt.Fprintf(w, "  %s:\n", section)
		}
		around = section
		if k.Secrets {
			fmt.Fprintf(w, "%s# Secrets are masked with *.\n", indent)
		}
		switch name := indent + path[len(path)-1]; {
		case k.List:
			fmt.Fprintf(w, "%s:\n%s  %s\n", name, indent, strings.ReplaceAll(strings.TrimSuffix(k.Value, "\n"), "\n", "\n"+indent+"  "))
		case plainYAMLScalar.MatchString(k.Value):
			fmt.Fprintf(w, "%s: %s\n", name, k.Value)
		default:
			fmt.Fprintf(w, "%s: %s\n", name, strconv.Quote(k.Value))
		}
	}
}
