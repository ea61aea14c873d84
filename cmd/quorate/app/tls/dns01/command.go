package dns01

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/childproc"
)

const (
	maxCommandOutput = 300 // bytes that an error quotes
	// outputGrace is how long a process that the command has left behind can keep its output open.
	outputGrace = time.Second
)

// runCommand runs the operator's program, without a shell.
func (s *Solver) runCommand(ctx context.Context, a action, r Record) error {
	limited, cancel := context.WithTimeout(ctx, s.CommandTimeout)
	defer cancel()
	program := s.Command[0]
	args := slices.Concat(s.Command[1:], []string{string(a), r.Name, r.Value})
	cmd := exec.CommandContext(limited, program, args...)
	output := new(tailBuffer)
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.SysProcAttr = childproc.Attributes()
	cmd.WaitDelay = outputGrace
	cmd.Cancel = func() error {
		childproc.KillGroup(cmd.Process)
		return cmd.Process.Kill()
	}

	err := cmd.Run()
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case limited.Err() != nil && ctx.Err() == nil:
		err = fmt.Errorf("it was killed after %s (acme.dns.command_timeout)", s.CommandTimeout)
	}
	if text := strings.TrimSpace(string(output.tail)); text != "" {
		return fmt.Errorf("%s failed: %w: %s", program, err, strings.ToValidUTF8(text, ""))
	}
	return fmt.Errorf("%s failed: %w", program, err)
}

// A tailBuffer keeps the last maxCommandOutput bytes that were written to it.
type tailBuffer struct{ tail []byte }

func (b *tailBuffer) Write(p []byte) (int, error) {
	b.tail = append(b.tail, p...)
	excess := max(0, len(b.tail)-maxCommandOutput)
	b.tail = slices.Delete(b.tail, 0, excess)
	return len(p), nil
}
