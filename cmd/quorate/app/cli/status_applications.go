package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/failuresource"
)

const (
	// maxExplained is the number of applications whose requests the status searches, and of the affected
	// ones that it lists.
	maxExplained = 10
	// maxSourceSearch limits all searches together, because the status is needed most when replicas hang.
	maxSourceSearch = 5 * time.Second
)

// failureSources holds where most of each application's failures come from, as far as that is known.
type failureSources map[appid.ID]*failuresource.Source

func findFailureSources(ctx context.Context, g *cmdutil.Globals, s *api.Status) failureSources {
	ctx, cancel := context.WithTimeout(ctx, maxSourceSearch)
	defer cancel()
	sources := failureSources{}
	all := slices.Concat(s.Workers.Failing, s.Workers.Affected)
	for _, f := range all[:min(len(all), maxExplained)] {
		id := appid.ID{Host: f.Host, Path: fsm.Path(f.Context)}
		query := failuresource.Query(id, f.Cause, f.Errors)
		if query == nil {
			continue
		}
		found, _, err := searchRequests(ctx, g, query)
		switch code := endpoint.CodeOf(err); {
		case code == endpoint.Unauthorized, code == endpoint.Forbidden:
			sources[id] = &failuresource.Source{Finding: "With the drain role, the status also shows whether one path or client accounts for these requests."}
			return sources
		case err != nil:
			sources[id] = &failuresource.Source{Finding: "The search for their main path or client did not finish. Run `quorate requests --top errors`."}
		default:
			sources[id] = failuresource.Find(id, found.Requests)
		}
	}
	return sources
}

func (all failureSources) print(w io.Writer, host, path string) {
	s := all[appid.ID{Host: host, Path: fsm.Path(path)}]
	switch {
	case s == nil:
	case s.Rule == "":
		printAdvice(w, s.Finding)
	default:
		printAdvice(w, s.Finding+" If they are expected, add this to shared.rules. It would also hide a real fault of these requests:")
		fmt.Fprintln(w, "    - "+s.Rule)
	}
}

func printAffected(w io.Writer, list []api.FailingApplication, sources failureSources) {
	for _, f := range list[:min(len(list), maxExplained)] {
		name := f.Host + f.Context
		fmt.Fprintln(w, textfmt.Fold(w, "- "+textfmt.Plain(name+" is affected: "+statusline.DescribeFailures(&f)), "  "))
		fmt.Fprintln(w, "  To list them: "+textfmt.Command("quorate", "requests").Flag("--context", name).Flag("--outcome", "failed").Switch("--judged", true).String())
		sources.print(w, f.Host, f.Context)
	}
	if more := len(list) - maxExplained; more > 0 {
		fmt.Fprintf(w, "- and %d more; see quorate status -o json\n", more)
	}
}
