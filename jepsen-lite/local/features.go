package local

import (
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// KnownFeatures splits c.Features into those whose settings c.Program accepts and the others, each
// with its reason. It starts no replica.
func KnownFeatures(ctx context.Context, c Config) (known, leftOut []string) {
	file := filepath.Join(c.Dir, "feature.yaml")
	defer os.Remove(file)
	for _, name := range c.Features {
		settings := feature.Set{name}.Settings(rand.New(rand.NewPCG(c.Seed, 0)), c.Workers, nil)
		err := os.WriteFile(file, []byte(settings.YAML()), 0o600)
		if err == nil {
			err = exec.CommandContext(ctx, c.Program, "config", "print", "--effective", "--config", file).Run()
		}
		if err != nil {
			leftOut = append(leftOut, name+": the binary does not accept its settings: "+err.Error())
		} else {
			known = append(known, name)
		}
	}
	return known, leftOut
}
