package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

// A helpGroup is a heading of a help page, with the names of its flags in their order.
type helpGroup struct{ title, names string }

const commonFlags = "Common flags"

// connectionGroup is the last group of every page that has one of its flags.
var connectionGroup = helpGroup{"Connection flags", strings.Join(cmdutil.ConnectionFlags, " ") + " no-verify"}

// Groups that several commands share.
var (
	targetGroup = helpGroup{"Selection flags", "domain zone balancer alias all-names"}
	pageGroup   = helpGroup{"Maintenance page flags", "page page-text"}
)

// helpGroups divides the flags of the commands that have too many for one block. The common flags come first.
var helpGroups = map[string][]helpGroup{
	"agent": {
		{commonFlags, "mcmp port context ready name"},
		{"Registration flags", "host scheme alias balancer domain zone load"},
		{"Timing flags", "check-interval status-interval idle stop-timeout"},
		{"Installation flags", "copy-to"},
	},
	"compare": {
		{commonFlags, "old new log httpd config"},
		{"Request flags", "host header context mcmp log-format"},
		{"Limit flags", "max-requests rate timeout"},
		{"httpd configuration flags", "root define module env env-file"},
	},
	"drain": {
		{commonFlags, "context then keep reason dry-run"},
		{"Waiting flags", "timeout idle no-wait"},
		targetGroup,
		pageGroup,
	},
	"hold": {
		{commonFlags, "context keep reason dry-run"},
		targetGroup,
		pageGroup,
	},
	"release": {
		{commonFlags, "context reason dry-run"},
		{"Waiting flags", "wait wait-for timeout"},
		targetGroup,
	},
	"requests": {
		{commonFlags, "since until follow in-flight top limit"},
		{"Filter flags", "context path status outcome slower worker client user replica id judged"},
	},
	"rollout start": {
		{commonFlags, "to to-workers steps interval manual no-wait reason"},
		{"Selection flags", "balancer alias reuse-workers"},
		{"Preview flags", "preview-cookie preview-clients"},
		{"Rollback flags", "max-error-increase min-requests deadline on-failure skip-judgement"},
	},
	"why": {
		{commonFlags, "at id"},
		{"Request flags", "method header cookie client certificate scheme host port path"},
	},
	"workers add": {
		{commonFlags, "url context alias balancer replace"},
		{"Routing flags", "load domain zone affinity-cookie response-timeout"},
	},
	"workers roll": {
		{commonFlags, "context parallel keep dry-run"},
		{"Selection flags", "balancer domain worker only-context to-balancer"},
		{"Timing flags", "idle drain-timeout command-timeout timeout settle observe doubt-timeout deadline"},
		{"Override flags", "force allow-outage skip-judgement"},
		{"Flags for an interrupted roll", "resume start-over abandon"},
	},
}

// helpGroupsOf returns the groups of a command, which its list subcommand shares.
func helpGroupsOf(c *cobra.Command) []helpGroup {
	name := strings.TrimPrefix(c.CommandPath(), "quorate ")
	return helpGroups[strings.TrimSuffix(name, " list")]
}

// A flagSection is a block of flags on a help page.
type flagSection struct {
	title string
	flags *pflag.FlagSet
}

// flagSections returns the blocks of a command's help page: its groups, its remaining flags, the
// inherited flags and the connection flags. A block can be empty.
func flagSections(c *cobra.Command) (sections []flagSection) {
	local := c.LocalFlags()
	isGrouped := map[string]bool{}
	collect := func(group helpGroup) flagSection {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.SortFlags = false
		for name := range strings.FieldsSeq(group.names) {
			if f := local.Lookup(name); f != nil {
				flags.AddFlag(f)
				isGrouped[name] = true
			}
		}
		return flagSection{group.title, flags}
	}
	for _, group := range helpGroupsOf(c) {
		sections = append(sections, collect(group))
	}
	connection := collect(connectionGroup)

	rest := flagSection{"Flags", pflag.NewFlagSet("", pflag.ContinueOnError)}
	if sections != nil {
		rest.title = "Other flags"
	}
	local.VisitAll(func(f *pflag.Flag) {
		if !isGrouped[f.Name] {
			rest.flags.AddFlag(f)
		}
	})
	return append(sections, rest, flagSection{"Global flags", c.InheritedFlags()}, connection)
}

// formatFlagSections returns the flags of a help page, with an empty line before each block.
func formatFlagSections(c *cobra.Command) string {
	var text strings.Builder
	for _, section := range flagSections(c) {
		if section.flags.HasAvailableFlags() {
			usages := strings.TrimRight(formatFlags(section.flags, 80), " \n")
			text.WriteString("\n\n" + section.title + ":\n" + usages)
		}
	}
	return text.String()
}

// formatFlags lists flags with their descriptions. pflag would add "[=true|false]" to each Boolean
// flag, so it gets copies that do not reveal their IsBoolFlag method.
func formatFlags(flags *pflag.FlagSet, width int) string {
	plain := pflag.NewFlagSet("", pflag.ContinueOnError)
	plain.SortFlags = flags.SortFlags
	flags.VisitAll(func(f *pflag.Flag) {
		shown := *f
		if f.Value.Type() == "bool" {
			shown.Value = struct{ pflag.Value }{f.Value}
		}
		plain.AddFlag(&shown)
	})
	return plain.FlagUsagesWrapped(width)
}
