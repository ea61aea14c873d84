package cli

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
)

// completionTimeout limits the time that a completion waits for a replica.
const completionTimeout = time.Second

// flagNames says what each flag completes. A key is a flag's name, or a command and a flag where
// the flag has another meaning. For other flags, the shell completes file names.
var flagNames = map[string]nameSource{
	"alias":        aliasNames,
	"allow-outage": contextPaths,
	"balancer":     balancerNames,
	"to-balancer":  balancerNames,
	"context":      contextPaths,
	"wait-for":     contextPaths,
	"domain":       domainNames,
	"zone":         zoneNames,
	"host":         aliasNames,
	"log-level":    words("debug", "info", "warn", "error"),
	"method":       words("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"),
	"on-failure":   words("drain", "hold"),
	"op":           allOps,
	"outcome":      words(requestlog.OutcomeFilters()...),
	"output":       words("text", "json"),
	"path":         contextPaths,
	"replica":      replicaNames,
	"role":         words("view", "deploy", "drain", "admin"),
	"scheme":       words("http", "https", "tcp"),
	"set":          settings,
	"status":       words("1xx", "2xx", "3xx", "4xx", "5xx"),
	"then":         words("hold"),
	"to-workers":   workerNames,
	"top":          requestOrders,
	"worker":       workerNames,

	"agent --host":           words(), // the worker's own address
	"agent --scheme":         words("http", "https", "ajp", "tcp"),
	"demo --replicas":        words("1", "3", "5", "7"),
	"replay report --output": words("text", "json", "html"),
	"rollout set-live --to":  domainNames,
	"rollout start --to":     domainNames,
}

// argumentNames says what the positional arguments of each command complete, in order. The last
// one repeats if the command's usage line ends with an ellipsis.
var argumentNames = map[string][]nameSource{
	"cache purge":        {contextPaths},
	"certificates renew": {certificateHosts},
	"contexts forget":    {outagePaths},
	"drain":              {workerNames},
	"floating-ips move":  {floatingIPs, replicaNames},
	"hold":               {workerNames},
	"hosts forget":       {forgettableHosts},
	"release":            {releasableWorkers},
	"replay why":         {contextPaths},
	"replicas remove":    {replicaNames},
	"replicas transfer":  {replicaNames},
	"requests":           {requestOrders}, // in "--top errors", the value is parsed as an argument
	"rollout finish":     {rolloutPaths},
	"rollout pause":      {rolloutPaths},
	"rollout promote":    {rolloutPaths},
	"rollout resume":     {rolloutPaths},
	"rollout rollback":   {rolloutPaths},
	"rollout set-live":   {contextPaths},
	"rollout start":      {contextPaths},
	"rollout status":     {rolloutPaths},
	"tokens add":         {words()},
	"tokens generate":    {words()},
	"tokens revoke":      {tokenNames},
	"why":                {contextPaths},
	"workers":            {workerNames},
	"workers add":        {words()},
	"workers remove":     {workerNames},
	"workers weight":     {workerNames},
}

// addCompletions connects the flags and arguments of c and its subcommands to their names.
func addCompletions(g *cmdutil.Globals, c *cobra.Command) {
	command := strings.TrimPrefix(c.CommandPath(), "quorate ")
	c.Flags().VisitAll(func(f *pflag.Flag) {
		source, found := flagNames[command+" --"+f.Name]
		if !found {
			source = flagNames[f.Name]
		}
		if source != nil {
			// This fails only for a copied command, whose flags have their completions already.
			_ = c.RegisterFlagCompletionFunc(f.Name, completeFlag(g, f, source))
		}
	})
	if sources, found := argumentNames[command]; found {
		c.ValidArgsFunction = completeArguments(g, sources, strings.Contains(c.Use, "..."))
	}
	for _, sub := range c.Commands() {
		addCompletions(g, sub)
	}
}

// completeFlag completes the value of a flag, or the last item of a comma-separated list.
func completeFlag(g *cmdutil.Globals, f *pflag.Flag, source nameSource) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		earlier := ""
		if f.Value.Type() == "stringSlice" {
			earlier = typed[:strings.LastIndexByte(typed, ',')+1]
		}
		var names []string
		for _, name := range findNames(g, cmd, source, args, typed[len(earlier):]) {
			if !slices.Contains(strings.Split(earlier, ","), name) {
				names = append(names, earlier+name)
			}
		}
		if len(names) > 0 && strings.HasSuffix(names[0], "=") { // a value must follow
			return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeArguments completes the next positional argument, and omits the names already given.
func completeArguments(g *cmdutil.Globals, sources []nameSource, lastRepeats bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) >= len(sources) && !lastRepeats {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names := findNames(g, cmd, sources[min(len(args), len(sources)-1)], args, typed)
		isGiven := func(name string) bool { return slices.Contains(args, name) }
		return slices.DeleteFunc(names, isGiven), cobra.ShellCompDirectiveNoFileComp
	}
}

// findNames returns the sorted names of a source that start with typed.
func findNames(g *cmdutil.Globals, cmd *cobra.Command, source nameSource, args []string, typed string) []string {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	connection := *g
	if cmd.Flags().Lookup("addr") == nil {
		// The credentials of such a command, like the agent's MCMP token, are not for the admin API.
		connection = cmdutil.Globals{Addr: g.Addr, TokenFile: os.Getenv("QUORATE_TOKEN_FILE")}
	}
	connection.Stderr = io.Discard
	var names []string
	for _, name := range source(&nameQuery{ctx: ctx, g: &connection, args: args, typed: typed}) {
		if name != "" && strings.HasPrefix(name, typed) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, textfmt.Natural)
	return slices.Compact(names)
}
