//go:build check

package deploymatrix

import "testing"

func TestCheckEveryDeployment(t *testing.T) { runMatrix(t, len(allConditions())) }
