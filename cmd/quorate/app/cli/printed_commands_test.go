package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/shelltest"
	"github.com/quorate/quorate/test/testenv"
)

// A command that quorate prints can be pasted into a shell: after shell and flag parsing, it still
// refers to the same worker or context.
func TestPrintedCommandsCanBeCopied(t *testing.T) {
	testenv.SkipIfShort(t)
	check := func(output, label, command, flag, want string) {
		t.Helper()
		_, line, found := strings.Cut(output, label)
		line, _, _ = strings.Cut(line, "\n")
		if !found {
			t.Errorf("%q: no %q in\n%s", want, label, output)
			return
		}
		c, rest, err := rootCommand(&cmdutil.Globals{}).Find(shelltest.Words(t, line)[1:])
		if err == nil {
			err = c.ParseFlags(rest)
		}
		got := c.Flags().Args()
		if flag != "" {
			got = append(got, c.Flag(flag).Value.String())
		}
		if err != nil || c.CommandPath() != command || !slices.Equal(got, []string{want}) {
			t.Errorf("%s: %s %q, %v; want %s %q", line, c.CommandPath(), got, err, command, want)
		}
	}
	for _, name := range append(slices.Clone(shelltest.Names), "remove") {
		if strings.Contains(name, ",") { // worker names cannot contain commas
			continue
		}
		path := "/a/long/path/that/does/not/fit/into/one/line/" + name
		worker := []fsm.Command{historytest.Config(name, "", "http://10.0.1.30:8080"), historytest.Enable(name, "/own", fsm.Path(path)), historytest.Load(name, 100)}
		running := startFakeReplica(t, worker...)
		held := startFakeReplica(t, append(worker, operatorCommand(fsm.OpHold, name))...)
		closed := startFakeReplica(t, append(worker, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: fsm.Path(path), By: "ops"})...)

		check(held("workers", "--", name), "To release: ", "quorate release", "", name)
		check(held("why", "/own/"), "To end a drain or hold: ", "quorate release", "", name)
		check(running("hold", "--", name), "To release: ", "quorate release", "", name)
		check(closed("workers", "--", name), "To release: ", "quorate release", "context", path)
		check(reregistrationNote(api.Worker{Route: name}), "and run: ", "quorate hold", "", name)
		check(restartAdvice([]string{name}, nil), "or remove it: ", "quorate workers remove", "", name)
		if name == "remove" || name == "-x" || name == "a!b" { // `quorate why` parses its argument as a host, so test only names that it accepts
			check(running("why", "--", name), "To inspect it: ", "quorate workers", "", name)
		}
	}
}
