package replay

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

func replayWhyCommand(r *replay) *cobra.Command {
	var f cmdutil.RequestFlags
	c := &cobra.Command{
		Use:   "why [URL]",
		Short: "Explain how a request was routed at a point in time",
		Long: `A worker counts as unreachable or unhealthy if all replicas observed that. The
history does not record the round-robin position, so the selected worker can
differ from the actual one.`,
		Example: `  quorate replay why --at 14:05 http://localhost/shop/a
  quorate replay why --at 8412 --path /shop/a --cookie JSESSIONID=8F.app-4`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q, err := f.BuildRequest(cmd, args)
			if err != nil {
				return err
			}
			conf, err := config.Load(config.Source{}) // the default configuration
			if r.ConfigFile != "" {
				conf, err = r.LoadConfig()
			}
			if err != nil {
				return err
			}
			settings := localconfig.RequestSettings(conf)
			if q.Scheme == fsm.TypeTCP && r.ConfigFile == "" {
				return exit.Usagef("the history has no listeners: add --config FILE, or ask for the application, as in /tcp:BALANCER")
			}
			if err := history.CheckListener(&q, settings); err != nil {
				return exit.Usage(err)
			}
			past, err := r.openPast(q.At)
			if err != nil {
				return err
			}
			q.Disclosure = fsm.OrdinaryValues // the caller can read the files
			why := past.Explain(q, settings)
			if r.Format == "json" {
				return r.PrintJSON(why)
			}
			view.PrintWhy(r.Stdout, &why, r.TimeZone())
			return nil
		},
	}
	f.AddFlags(c)
	r.AddOutputFlag(c)
	return c
}
