package demo

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
)

// printIntro prints the replicas and the commands to try. The program argument is the name by which
// the user invoked quorate.
func (d *demo) printIntro(took time.Duration, program string) {
	t := textfmt.Table{Head: []string{"REPLICA", "PID", "TRAFFIC", "MCMP", "ADMIN"}, Right: map[string]bool{"PID": true}}
	for _, r := range d.cluster.Replicas {
		t.Add(r.Name, strconv.Itoa(r.PID()), "http://"+r.Traffic, r.MCMP, "http://"+r.Admin)
	}
	t.Print(d.g.Stdout)
	fmt.Fprintln(d.g.Stdout)
	if d.workers > 0 {
		var names []string
		for i := range d.workers {
			names = append(names, "w"+strconv.Itoa(i+1))
		}
		fmt.Fprintf(d.g.Stdout, "Workers %s serve /shop and /api. ", strings.Join(names, " "))
	}
	fmt.Fprintf(d.g.Stdout, "Ready in %s, leader %s.\n\nWeb console: http://%s/\n\nTry in another terminal", textfmt.Seconds(took), *d.leader.Load(), d.admin)
	if strings.ContainsRune(program, filepath.Separator) && !filepath.IsAbs(program) {
		fmt.Fprint(d.g.Stdout, ", in the same directory")
	}
	fmt.Fprintln(d.g.Stdout, ":")
	for _, x := range d.exampleCommands(program) {
		fmt.Fprintf(d.g.Stdout, "\n  %s\n    %s\n", x[0], strings.Join(x[1:], "\n    "))
	}
	fmt.Fprint(d.g.Stdout, "\nCtrl-C stops the demo")
	if d.temporary {
		fmt.Fprint(d.g.Stdout, " and removes its files")
	}
	fmt.Fprint(d.g.Stdout, ".\n\n")
}

// exampleCommands returns the suggestions to print. Each is a description followed by commands that
// can be copied unchanged.
func (d *demo) exampleCommands(program string) [][]string {
	first := d.cluster.Replicas[0]
	addr := d.admin
	if d.g.IsOnlyImplicitAddr(addr) {
		addr = ""
	}
	quorate := func(args ...string) string {
		return textfmt.Command(append([]string{program}, args...)...).Flag("--addr", addr).String()
	}
	var all [][]string
	if d.workers > 0 {
		what := "Send three requests. The sticky session stays on one worker"
		visits := textfmt.Command("curl", "-b", "")
		if d.replicas > 1 {
			what += " across replicas"
		}
		for i := range 3 {
			visits = visits.Operands(d.cluster.Replicas[i%d.replicas].Traffic + "/shop/")
		}
		all = append(all, []string{what + ":", visits.String()})
	}
	all = append(all, []string{"Show cluster health and list the workers:", quorate("status"), quorate("workers")})
	if d.workers > 0 {
		all = append(all,
			[]string{"List recent requests, and explain how one is routed:", quorate("requests", "--limit", "5"), quorate("why", "http://localhost/shop/")},
			[]string{"Drain a worker, then return it to service:", quorate("drain", "w1", "--idle", "5s"), quorate("release", "w1")})
	}
	if d.workers > 0 && d.rate > 0 {
		all = append(all, []string{"Roll out a version that fails 30% of its requests, and watch the rollback:",
			quorate("rollout", "start", "/shop", "--to", canaryDomain, "--steps", "50,100", "--min-requests", "50"), quorate("rollout", "finish", "/shop")})
	}
	if leader := d.cluster.Named(*d.leader.Load()); leader != nil && d.replicas > 1 {
		all = append(all, []string{"Kill the leader. Its connections break; the demo's clients retry elsewhere:", textfmt.KillCommand(leader.PID())})
	}
	return append(all, []string{"List the history from a replica's data directory:", textfmt.Command(program, "replay", "log").Flag("--dir", first.Dir).String()})
}
