package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// gzipMagic starts every profile.
const gzipMagic = "\x1f\x8b"

// savedProfile describes the result of `quorate profile`.
type savedProfile struct {
	Kind  string `json:"kind"`
	File  string `json:"file"`
	Bytes int    `json:"bytes"`
}

func profileCommand(g *cmdutil.Globals) *cobra.Command {
	var duration time.Duration
	c := &cobra.Command{
		Use:     "profile cpu|heap|mutex|goroutine FILE",
		Short:   "Save a Go profile of a replica to a file",
		GroupID: cmdutil.GroupMaintain,
		Long: `A profile shows where one replica spends CPU time (cpu), holds memory (heap) or
waits for locks (mutex), or what its goroutines are doing (goroutine). Read it
with ` + "`go tool pprof`" + `. It contains function names and counts, but no request data
or secrets. The command needs the admin role.`,
		Example: `  quorate profile cpu cpu.pprof --duration 10s
  quorate profile heap heap.pprof --addr lb2`,
		Args: cobra.ExactArgs(2),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return []string{"cpu", "heap", "mutex", "goroutine"}, cobra.ShellCompDirectiveNoFileComp
			}
			return nil, cobra.ShellCompDirectiveDefault
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			kind, file := args[0], args[1]
			request, period, err := profileRequest(kind, duration)
			if err != nil {
				return exit.Usage(err)
			}
			if period == 0 && cmd.Flags().Changed("duration") {
				return exit.Usagef("--duration applies only to cpu and mutex; a %s profile shows one moment", kind)
			}
			if file == "-" {
				return exit.Usagef("a profile cannot be written to the standard output; give the name of a file")
			}
			if err := fsutil.CheckWritable(file); err != nil {
				return fmt.Errorf("profile: %w", cmdutil.WithMkdirHint(err, file))
			}
			if period > 0 && g.Format != "json" {
				fmt.Fprintf(g.Stderr, "Recording for %s.\n", textfmt.Duration(period))
			}
			g.Client.HTTP.Timeout = period + client.StateTimeout
			profile, err := g.Client.Do(cmd.Context(), request)
			if err != nil {
				return fmt.Errorf("profile: %w", err)
			}
			if !bytes.HasPrefix(profile, []byte(gzipMagic)) {
				return fmt.Errorf("profile: %w", g.Client.NotAdminAPIError())
			}
			if err := fsutil.WriteAtomically(file, profile); err != nil {
				return fmt.Errorf("profile: %w", err)
			}
			if g.Format == "json" {
				return json.NewEncoder(g.Stdout).Encode(savedProfile{Kind: kind, File: file, Bytes: len(profile)})
			}
			fmt.Fprintf(g.Stdout, "%s: %s profile of %s, %s\n", file, kind, g.Client.Addr, textfmt.Size(int64(len(profile))))
			return nil
		},
	}
	c.Flags().DurationVar(&duration, "duration", api.DefaultProfileSeconds*time.Second, "`TIME` to record a cpu or mutex profile, from 1s to 5m")
	g.AddClientFlags(c)
	return c
}

// profileRequest returns the request for a kind of profile, and how long the replica will record.
func profileRequest(kind string, duration time.Duration) (_ endpoint.Request, period time.Duration, _ error) {
	const maxDuration = api.MaxProfileSeconds * time.Second
	if duration < time.Second || duration > maxDuration || duration%time.Second != 0 {
		return endpoint.Request{}, 0, fmt.Errorf("--duration must be a whole number of seconds from 1s to %s", textfmt.Duration(maxDuration))
	}
	timed := api.ProfileRequest{Seconds: int(duration / time.Second)}
	switch kind {
	case "cpu":
		return api.GetCPUProfile.Request(timed), duration, nil
	case "mutex":
		return api.GetMutexProfile.Request(timed), duration, nil
	case "heap":
		return api.GetHeapProfile.Request(endpoint.None{}), 0, nil
	case "goroutine":
		return api.GetGoroutineProfile.Request(endpoint.None{}), 0, nil
	}
	return endpoint.Request{}, 0, fmt.Errorf("unknown profile %q: must be cpu, heap, mutex or goroutine", kind)
}
