package replay

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/history/historyfile"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/internal/fsutil"
)

func replayExportCommand(r *replay) *cobra.Command {
	redact := false
	c := &cobra.Command{
		Use:   "export FILE",
		Short: "Export the history to a single file",
		Long: `The file is a tar archive that every replay command accepts as --dir. --redact
consistently replaces the names of workers, hosts, paths, replicas and
operators, and any recorded reasons. It omits the details of observations.`,
		Example: `  quorate replay export history.tar
  quorate replay export --redact --dir /var/lib/quorate for-support.tar`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := r.openArchive(); err != nil {
				return err
			}
			f, err := fsutil.OpenFile(args[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
			if err != nil {
				return cmdutil.WithMkdirHint(fmt.Errorf("export: %w", err), args[0])
			}
			h := r.opened
			err = output.Interruptible(cmd.Context(), func() error { return h.Export(f, redact) })
			if err := errors.Join(err, f.Close()); err != nil {
				return fmt.Errorf("export %s: %w", args[0], errors.Join(err, os.Remove(args[0])))
			}
			return r.printArchiveSummary(args[0])
		},
	}
	c.Flags().BoolVar(&redact, "redact", false, "replace names and reasons with pseudonyms")
	return c
}

func replayImportCommand(r *replay) *cobra.Command {
	return &cobra.Command{
		Use:   "import FILE [DIR]",
		Short: "Unpack an exported history into a new directory",
		Long: `By default, the directory is named after the file. The replay commands read a
directory faster than an exported file.`,
		Example: `  quorate replay import history.tar
  quorate replay log --dir history`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(_ *cobra.Command, args []string) error {
			dir := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(args[0]), filepath.Ext(args[0])), ".tar")
			if len(args) == 2 {
				dir = args[1]
			}
			if err := historyfile.Import(args[0], dir); err != nil {
				return fmt.Errorf("import: %w", err)
			}
			return r.printArchiveSummary(dir)
		},
	}
}

// printArchiveSummary prints the `replay info` output for a newly written file or directory.
func (r *replay) printArchiveSummary(place string) error {
	h, err := historyfile.Open(place)
	if err != nil {
		return err
	}
	defer h.Close()
	fmt.Fprintf(r.Stdout, "%s:\n", place)
	return r.printInfo(h)
}
