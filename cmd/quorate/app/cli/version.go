package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// Main sets these from the linker's values, or else from the build information.
var (
	version  = "dev"
	revision = ""
)

// sourceVersion is the version of a build without a tag. It ends with -dev, except in a release's commit.
// .ci/version reads it from this line.
const sourceVersion = "0.10.0-dev"

// versionFromBuildInfo returns the module version, and the commit if the binary was built in a Git
// checkout. `go install …@v1.2.3` records v1.2.3, and a checkout without tags a version that starts with v0.0.0.
func versionFromBuildInfo(info *debug.BuildInfo) (version, revision string) {
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			revision = s.Value[:min(8, len(s.Value))]
		}
	}
	if v := info.Main.Version; v != "" && v != "(devel)" && !strings.HasPrefix(v, "v0.0.0-") {
		return v, revision
	}
	return strings.Join(textfmt.NonEmpty(sourceVersion, revision), "+"), revision
}

func versionCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "version",
		Short:   "Show version information",
		GroupID: cmdutil.GroupMaintain,
		Example: "  quorate version\n  quorate version -o json",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if g.Format != "json" {
				return writeVersion(g.Stdout)
			}
			libraries := map[string]string{}
			for _, l := range libraryVersions() {
				libraries[l[0]] = l[1]
			}
			return json.NewEncoder(g.Stdout).Encode(map[string]any{"version": version, "revision": revision,
				"go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH, "libraries": libraries})
		},
	}
	g.AddOutputFlag(c)
	return c
}

func writeVersion(w io.Writer) error {
	parts := textfmt.NonEmpty(revision, runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH)
	var libraries []string
	for _, l := range libraryVersions() {
		libraries = append(libraries, l[0]+" "+l[1])
	}
	_, err := fmt.Fprintf(w, "quorate %s (%s)\n%s\n", version, strings.Join(parts, ", "), strings.Join(libraries, ", "))
	return err
}

// libraryVersions returns the name and version of each library that determines cluster behaviour.
func libraryVersions() [][2]string {
	versions := map[string]string{}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			versions[d.Path] = d.Version
		}
	}
	return [][2]string{
		{"raft", versions["github.com/hashicorp/raft"]},
		{"raft-boltdb", versions["github.com/hashicorp/raft-boltdb/v2"]},
		{"bbolt", versions["go.etcd.io/bbolt"]},
		{"memberlist", versions["github.com/hashicorp/memberlist"]},
	}
}
