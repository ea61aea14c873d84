package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
)

// A goPackage holds the fields that this command needs from `go list -json`.
type goPackage struct {
	ImportPath, Dir string
	GoFiles         []string // the files that are compiled on this platform, without tests
	Module          struct{ Path, Dir string }
}

// name returns the package's directory, relative to its module.
func (p *goPackage) name() string { return strings.TrimPrefix(p.ImportPath, p.Module.Path+"/") }

func listPackages(ctx context.Context, patterns []string) ([]*goPackage, error) {
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-json=ImportPath,Dir,GoFiles,Module"}, patterns...)...)
	cmd.Stderr = &messages
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, &messages)
	}
	var packages []*goPackage
	for list := json.NewDecoder(bytes.NewReader(text)); list.More(); {
		p := new(goPackage)
		if err := list.Decode(p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		if len(p.GoFiles) > 0 {
			packages = append(packages, p)
		}
	}
	if len(packages) == 0 {
		return nil, fmt.Errorf("%s matches no package with code other than tests", strings.Join(patterns, " "))
	}
	return packages, nil
}
