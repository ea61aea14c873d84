package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/raftnode"
)

// checkLogCommand returns the hidden command that a replica runs before it opens a Raft log that
// was not closed cleanly. The check needs a separate process, because bbolt can crash on a corrupt
// file.
func checkLogCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "check-log FILE",
		Short:   "Check the Raft log of a stopped replica for corruption",
		Example: "  quorate check-log /var/lib/quorate/raft/log.db\n  quorate check-log /var/lib/quorate/raft/log.db --thorough",
		Hidden:  true,
		Args:    cobra.ExactArgs(1),
	}
	thorough := c.Flags().Bool("thorough", false, "read every entry")
	c.RunE = func(_ *cobra.Command, args []string) error {
		err := raftnode.CheckLogAlone(args[0], *thorough)
		if errors.Is(err, raftnode.ErrDamaged) {
			fmt.Fprintln(g.Stdout, err)
			return exit.Code(3)
		}
		return err
	}
	return c
}

// checkLog runs check-log in a child process. If no child process can be started, it checks the
// Raft log in this process.
func checkLog(path string, thorough bool) error {
	self, err := ownProgram()
	if err != nil {
		return raftnode.CheckLog(path, thorough)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	args := []string{"check-log", path}
	if thorough {
		args = append(args, "--thorough")
	}
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.SysProcAttr = childproc.Attributes()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	report, err := cmd.Output()
	ended, started := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return nil
	case !started:
		return raftnode.CheckLog(path, thorough)
	case len(report) > 0:
		return damageReport(bytes.TrimSpace(report))
	case ended.ExitCode() > 1: // the corrupt log crashed the child process
		return fmt.Errorf("%w: %s", raftnode.ErrDamaged, exitReason(stderr.String(), err))
	}
	return fmt.Errorf("integrity check: %s", exitReason(stderr.String(), err))
}

// damageReport is the error message that check-log printed. It wraps raftnode.ErrDamaged.
type damageReport string

func (r damageReport) Error() string { return string(r) }
func (damageReport) Unwrap() error   { return raftnode.ErrDamaged }

// exitReason extracts the error message or Go runtime failure from the standard error output of a
// child process. If there is none, it returns the text of err.
func exitReason(stderr string, err error) string {
	for line := range strings.Lines(stderr) {
		line = strings.TrimSpace(line)
		for _, begin := range []string{"quorate: ", "panic: ", "fatal error: ", "unexpected fault address"} {
			if rest, ok := strings.CutPrefix(line, begin); ok {
				return rest
			}
		}
	}
	return err.Error()
}

// ownProgram returns a path of this process's program. On Linux, that is so even if an upgrade has replaced the file.
func ownProgram() (string, error) {
	const link = "/proc/self/exe"
	if _, err := os.Stat(link); err == nil && runtime.GOOS == "linux" {
		return link, nil
	}
	return os.Executable()
}
