package view

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// RolloutTitle names the application of a rollout in messages.
func RolloutTitle(r *api.Rollout) string { return appid.InBalancer(r.Alias+r.Context, r.Qualifier) }

// RolloutLine describes a rollout in one line.
func RolloutLine(r *api.Rollout) string {
	return "Rollout of " + RolloutTitle(r) + ": " + strings.Join(textfmt.NonEmpty(r.Progress(), r.Substitution(), r.Waiting, OtherDoubt(r)), "; ") + "."
}

// OtherDoubt returns the doubt about the new version, unless that is what the rollout is waiting for.
func OtherDoubt(r *api.Rollout) string {
	if strings.HasPrefix(r.Waiting, r.Doubt) {
		return ""
	}
	return r.Doubt
}

// PrintRollLines describes each rolling deployment in one line.
func PrintRollLines(w io.Writer, list []api.Roll) {
	for i := range list {
		r := &list[i]
		fmt.Fprintf(w, "Rolling deployment of %s, last progress at %s: %s.\n", appid.InBalancer(r.ID().String(), r.Qualifier), textfmt.Time(r.Since, time.Local), r.Progress())
		if r.Failure != "" {
			fmt.Fprintf(w, "To continue, repeat its command with --resume. To go back, use --start-over with the previous version. To give up: %s\n",
				textfmt.Command("quorate", "workers", "roll").Flag("--context", r.ID().String()).Flag("--balancer", r.Qualifier).Switch("--abandon", true))
		}
	}
}

// PrintRolloutLines describes each rollout in one line.
func PrintRolloutLines(w io.Writer, list []api.Rollout) {
	for i := range list {
		fmt.Fprintln(w, RolloutLine(&list[i]))
	}
}

// RolloutCommands returns a line for each command that continues or reverts the rollout.
func RolloutCommands(r *api.Rollout) string {
	var lines []string
	for purpose, command := range r.Commands() {
		lines = append(lines, purpose+": "+command)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// LiveVersionLine describes a live version, and names the workers that get no new sessions because of it.
func LiveVersionLine(v *api.LiveVersion) string {
	line := "Live version of " + appid.InBalancer(v.Application, v.Qualifier) + ": " + v.Target
	switch workers := textfmt.Some(v.Workers, 5); workers {
	case "":
		line += "; no worker is registered"
	case v.Target:
	default:
		line += "; served by " + workers
	}
	if len(v.Others) > 0 {
		line += "; no new sessions for " + textfmt.Some(v.Others, 5)
	}
	return line + "."
}

// DescribeLiveVersion adds the command that changes the live version, if it has no worker left.
func DescribeLiveVersion(v *api.LiveVersion) string {
	if v.Command == "" {
		return LiveVersionLine(v)
	}
	return LiveVersionLine(v) + "\nTo use another version instead: " + v.Command
}

// DescribeIdleVersions describes the live versions that exclude a registered worker.
func DescribeIdleVersions(list []api.LiveVersion, describe func(*api.LiveVersion) string) (lines []string) {
	for i := range list {
		if len(list[i].Others) > 0 {
			lines = append(lines, describe(&list[i]))
		}
	}
	return lines
}
