package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/test/clitest"
)

func TestInvocationOfARollKeepsItsFlagsButNoCredentials(t *testing.T) {
	cmd := WorkersRollCommand(new(cmdutil.Globals))
	err := cmd.ParseFlags(strings.Fields("--context /shop --resume --addr https://me:secret@lb1,lb2 --token-file token " +
		"--allow-outage /a --allow-outage /b --force --dry-run=false --idle 5s"))
	const want = "{[--addr https://lb1,lb2 --token-file token] [--allow-outage /a,/b --dry-run=false --force --idle 5s] [deploy]}"
	if got := fmt.Sprint(invocationOf(cmd, []string{"deploy"})); err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestRollObservesFourTimesAsLongAsItSettlesByDefault(t *testing.T) {
	for flags, want := range map[string]string{"-- deploy": "4s", "--observe 0s -- deploy": "0s"} {
		cmd := WorkersRollCommand(new(cmdutil.Globals))
		if err := cmd.ParseFlags(strings.Fields("--context /shop --settle 1s " + flags)); err != nil {
			t.Fatal(err)
		}
		if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
			t.Fatal(err)
		}
		clitest.WantText(t, cmd.Flag("observe").Value, want)
	}
}
