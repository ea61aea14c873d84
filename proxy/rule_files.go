package proxy

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
)

// An UnusableFile is a file or directory that a rule names, and that this replica cannot use.
type UnusableFile struct {
	Key  string // such as shared.rules[2].auth.file
	Name string
	Err  error
}

// CheckRuleFiles tries the roots, password files, CA files and header files of rules that need not be in
// effect, as requests would use them. It lists each faulty one once, for the first rule that has it.
func (p *Proxy) CheckRuleFiles(rules []fsm.Rule) (list []UnusableFile) {
	listed := map[string]bool{}
	for i := range rules {
		found := func(key, name string, err error) {
			if !listed[name] {
				listed[name] = true
				list = append(list, UnusableFile{fmt.Sprintf("shared.rules[%d].%s", i, key), name, err})
			}
		}
		if root := rules[i].Root; root != "" {
			if bad, ok := errors.AsType[*allowdir.RootError](p.cfg.Files.CheckRoot(root)); ok {
				found("root", root, bad.Err)
			}
		}
		p.auth.CheckFiles(&rules[i], found)
	}
	return list
}
