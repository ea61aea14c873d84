//go:build check

package deploymatrix

import (
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestCheckEveryDeployment(t *testing.T) {
	runMatrix(t, testenv.IfShort(1, len(allConditions())))
}
