package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/quorate/quorate/mcmp/client"
)

// versionedPath is the application that has parallel versions.
const versionedPath = "/versioned"

// maxVersions limits the versions that are deployed at once. The client treats three like any higher number.
const maxVersions = 3

func versionPath(number int) string { return fmt.Sprint(versionedPath, "##", number) }

// changeVersion deploys, fails, stops or undeploys a random version, and describes the change. At
// least one version keeps running. Like a container, it proceeds whatever the replicas reply.
func (w *worker) changeVersion(ctx context.Context, rng *rand.Rand) string {
	for {
		path := versionPath(1 + rng.IntN(maxVersions))
		i := slices.IndexFunc(w.contexts, func(c client.Context) bool { return c.Path == path })
		anotherRuns := slices.ContainsFunc(w.contexts, func(c client.Context) bool { return c.Path != path && !c.Stopped })
		endsStopped := rng.IntN(2) == 0
		switch {
		case !anotherRuns:
			continue
		case i < 0 && endsStopped:
			_ = w.client.DeployFailed(ctx, "", path)
			w.contexts = append(w.contexts, client.Context{Path: path, Stopped: true})
			return "the failure of " + path
		case i < 0:
			_ = w.client.Deploy(ctx, "", path)
			w.contexts = append(w.contexts, client.Context{Path: path})
			return "the deployment of " + path
		case endsStopped && !w.contexts[i].Stopped:
			_, _ = w.client.StopContext(ctx, "", path)
			w.contexts[i].Stopped = true
			return "the stop of " + path
		default:
			_ = w.client.Undeploy(ctx, "", path)
			w.contexts = slices.Delete(w.contexts, i, i+1)
			return "the undeployment of " + path
		}
	}
}
