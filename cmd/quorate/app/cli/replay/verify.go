package replay

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

func replayVerifyCommand(r *replay) *cobra.Command {
	c := &cobra.Command{
		Use:   "verify",
		Short: "Verify the checksums and state hashes of the history",
		Long: `Replays every entry and compares the resulting state hash with the recorded one.
With several archives, it also compares the replicas with each other. Exits with
3 if anything is corrupt, inconsistent or missing.`,
		Example: `  quorate replay verify
  quorate replay verify --dir lb1/ --dir lb2/ --dir lb3/`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := r.openArchive()
			if err != nil {
				return err
			}
			var verdicts []archive.Verdict
			var common int
			var differ []archive.Difference
			err = output.Interruptible(cmd.Context(), func() (err error) {
				if verdicts, err = a.Verify(); err != nil || len(verdicts) == 1 {
					return err
				}
				common, differ = a.Compare()
				return a.CompareEnds(verdicts)
			})
			if err != nil {
				return err
			}
			if r.Format == "json" {
				err = json.NewEncoder(r.Stdout).Encode(verdictJSON(verdicts, common, differ))
			} else {
				r.printVerdicts(verdicts, common, differ)
			}
			if err == nil && !isConsistent(verdicts, differ) {
				return exit.Code(3)
			}
			return err
		},
	}
	r.AddOutputFlag(c)
	return c
}

func isConsistent(verdicts []archive.Verdict, differ []archive.Difference) bool {
	for _, v := range verdicts {
		if len(v.Findings)+len(v.Gaps) > 0 {
			return false
		}
	}
	return len(differ) == 0
}

func (r *replay) printVerdicts(verdicts []archive.Verdict, common int, differ []archive.Difference) {
	for _, v := range verdicts {
		who := ""
		if len(verdicts) > 1 {
			who = v.Replica + ": "
		}
		for _, f := range v.Findings {
			fmt.Fprintf(r.Stdout, "%s%s\n", who, f)
		}
		if len(v.Gaps) > 0 {
			fmt.Fprintf(r.Stdout, "%sentries %s are missing\n", who, gapList(v.Gaps))
		}
		if len(v.Later) > 0 {
			fmt.Fprintf(r.Stdout, "%sends earlier than the other archives; entries %s are not included\n", who, gapList(v.Later))
		}
		if len(v.Unproved) > 0 {
			fmt.Fprintf(r.Stdout, "%sstates of entries %s not verified: an earlier entry is missing\n", who, gapList(v.Unproved))
		}
		switch {
		case len(v.Findings) > 0:
			fmt.Fprintf(r.Stdout, "%s%d of %d entries verified\n", who, v.Agree, v.Entries)
		default:
			fmt.Fprintf(r.Stdout, "%s%d entries, %s: all checksums and state hashes match\n", who, v.Entries, textfmt.Plural(v.Segments, "segment", "segments"))
		}
	}
	for _, d := range differ {
		var list []string
		for _, v := range verdicts {
			if h, ok := d.Hash[v.Replica]; ok {
				list = append(list, v.Replica+" "+textfmt.ShortID(h.String()))
			}
		}
		fmt.Fprintf(r.Stdout, "entry %d: states differ: %s\n", d.Index, strings.Join(list, ", "))
	}
	if len(verdicts) > 1 && len(differ) == 0 {
		fmt.Fprintf(r.Stdout, "%d entries exist on several replicas, and their states match\n", common)
	}
}

func verdictJSON(verdicts []archive.Verdict, common int, differ []archive.Difference) any {
	type finding struct {
		Segment string `json:"segment"`
		Entry   uint64 `json:"entry"`
		Byte    int64  `json:"byte"`
		Reason  string `json:"reason"`
	}
	type verdict struct {
		replicaInfo
		Agree    int       `json:"agree"`
		Findings []finding `json:"findings"`
		Unproved []gapInfo `json:"unproved"`
		Later    []gapInfo `json:"later"`
	}
	type difference struct {
		Index  uint64            `json:"index"`
		Hashes map[string]string `json:"hashes"`
	}
	replicas := make([]verdict, 0, len(verdicts))
	for _, v := range verdicts {
		out := verdict{replicaInfo: infoJSON(v.Info), Agree: v.Agree, Findings: []finding{}, Unproved: gapsJSON(v.Unproved), Later: gapsJSON(v.Later)}
		for _, f := range v.Findings {
			out.Findings = append(out.Findings, finding(f))
		}
		replicas = append(replicas, out)
	}
	differences := make([]difference, 0, len(differ))
	for _, d := range differ {
		hashes := make(map[string]string, len(d.Hash))
		for name, h := range d.Hash {
			hashes[name] = h.String()
		}
		differences = append(differences, difference{d.Index, hashes})
	}
	return map[string]any{"sound": isConsistent(verdicts, differ), "replicas": replicas, "common": common, "differences": differences}
}
