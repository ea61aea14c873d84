package roll

import (
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// An Invocation holds the words of the operator's command line, from which the advice builds its commands.
type Invocation struct {
	ClientFlags []string // those that every command needs, such as --addr
	Flags       []string // the others, except for DerivedFlags
	Script      []string
}

// DerivedFlags are the names of the flags that the advice derives from the Options.
var DerivedFlags = []string{"context", "balancer", "to-balancer", "domain", "worker", "only-context", "skip-judgement", "resume", "start-over"}

// command returns a quorate command for the operator's cluster.
func (d *Deployment) command(words ...string) textfmt.CommandLine {
	return textfmt.Command(slices.Concat([]string{"quorate"}, words, d.Invocation.ClientFlags)...)
}

// rollCommand returns the operator's command, with the given flags instead of --resume or --start-over.
func (d *Deployment) rollCommand(flags ...string) textfmt.CommandLine {
	words := slices.Concat([]string{"workers", "roll", "--context", d.Application.String()}, flags, d.Invocation.Flags)
	return d.command(words...).Flag("--balancer", d.Balancer).Flag("--to-balancer", d.ToBalancer).
		Flag("--domain", d.Domain).Flag("--worker", strings.Join(d.Workers, ",")).
		Switch("--only-context", d.OnlyContext).Switch("--skip-judgement", d.SkipJudgement).Operands(d.Invocation.Script...).Separated()
}

// repeatCommand returns the operator's command.
func (d *Deployment) repeatCommand() textfmt.CommandLine {
	return d.rollCommand().Switch("--resume", d.Resume).Switch("--start-over", d.StartOver)
}

func (d *Deployment) abandonCommand() textfmt.CommandLine {
	return d.command("workers", "roll", "--context", d.Application.String(), "--abandon").Flag("--balancer", d.Balancer)
}

func (d *Deployment) releaseCommand(w *worker) textfmt.CommandLine {
	t := d.targetOf(w)
	return d.command("release").Operands(t.Worker).Flag("--context", t.Context).Flag("--alias", t.Alias)
}

// releaseCommands returns the commands that release all withdrawn workers.
func (d *Deployment) releaseCommands() (commands []textfmt.CommandLine) {
	for _, w := range d.withdrawn() {
		commands = append(commands, d.releaseCommand(w))
	}
	return commands
}

// offer returns a line of advice with commands to run in order, or "" if there are none.
func offer(purpose string, commands ...textfmt.CommandLine) string {
	if len(commands) == 0 {
		return ""
	}
	var lines []string
	for _, c := range commands {
		lines = append(lines, c.String())
	}
	return purpose + ": `" + strings.Join(lines, " && ") + "`\n"
}

func (d *Deployment) offerStartOver() string {
	judged := Deployment{Options: d.Options, Invocation: d.Invocation}
	judged.SkipJudgement = false // the operator has vouched only for this version
	return offer("To go back or deploy a correction, give your script that version", judged.rollCommand("--start-over"))
}

func (d *Deployment) offerAbandon() string { return offer("To give up", d.abandonCommand()) }

// offerRemedy returns the step that must precede any other after a failure, or "".
func (d *Deployment) offerRemedy(failure error) string {
	if e, ok := errors.AsType[disturbedError](failure); ok {
		return offer("First, once the worker may return to service", d.releaseCommand(e.worker))
	}
	e, ok := errors.AsType[rolloutError](failure)
	if !ok {
		return ""
	}
	command := func(action string) textfmt.CommandLine {
		return d.command("rollout", action).Operands(e.rollout.Name()).Flag("--balancer", e.rollout.Qualifier)
	}
	if e.rollout.State == "complete" {
		return offer("First finish the rollout", command("finish"))
	}
	return offer("First cancel the rollout", command("rollback"), command("finish"))
}

// advice describes the state of the workers after a failure, and how to continue or revert.
func (d *Deployment) advice(failure error) (text string) {
	if d.hasNoProgress() {
		text = "Nothing was changed.\n" + d.offerRemedy(failure) + offer("To try again", d.rollCommand())
		if errors.Is(failure, ErrRefused) && !d.OnlyContext && d.ToBalancer == "" {
			text += offer(ifNoRestart, d.rollCommand("--only-context"))
		}
		return text + d.offerOutage(failure, d.rollCommand())
	}
	inService := namesOf(slices.DeleteFunc(d.inStage(api.RollUpdated), func(w *worker) bool { return w.reason != "" }))
	if inService != nil && errors.Is(failure, errHarm) {
		text = "Still in service with the new version: " + textfmt.Some(inService, 10) + ".\n"
	} else if inService != nil {
		text = "Already deployed: " + textfmt.Some(inService, 10) + ".\n"
	}
	if withdrawn := namesOf(d.withdrawn()); withdrawn != nil {
		text += "Still drained: " + strings.Join(withdrawn, ", ") + ".\n"
	}
	return text + d.offerRemedy(failure) + d.offerResume(failure) + d.offerMove(failure) + d.offerStartOver() + d.offerAbandon()
}

const ifNoRestart = "If your script does not restart the workers"

// offerResume returns the ways to continue after a failure.
func (d *Deployment) offerResume(failure error) string {
	resume := d.rollCommand("--resume")
	if isAnyOf(failure, errHarm, errNoProof) && d.verdict.Harm+d.verdict.Doubt != "" && !d.SkipJudgement {
		return offer("To judge this version again", resume) + offer("To continue regardless", resume.Switch("--skip-judgement", true))
	}
	return offer("To continue, once the fault is corrected", resume) + d.offerOutage(failure, resume)
}

// offerOutage returns the way past --keep, if that may have stopped the deployment. It is the only one for
// an application's only worker, and for the last one with a host name that the new version drops.
func (d *Deployment) offerOutage(failure error, command textfmt.CommandLine) string {
	if !isAnyOf(failure, errShortage, ErrRefused) || slices.Contains(d.Expendable, d.path()) {
		return ""
	}
	return offer("To continue, even if that causes an outage", command.Flag("--allow-outage", d.path()))
}
