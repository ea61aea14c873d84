//go:build check

package deploymatrix

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/testenv"
)

func TestCheckEveryDeployment(t *testing.T) {
	runMatrix(t, testenv.IfShort(1, len(allConditions())))
}
