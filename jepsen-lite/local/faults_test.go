package local

import (
	"slices"
	"testing"
)

func TestShortExcludesSlowFaults(t *testing.T) {
	if short := Short(); len(short)+len(slowFaults) != len(Faults) {
		t.Errorf("%d faults are short, %d long, but there are %d: does long name one that is not there?", len(short), len(slowFaults), len(Faults))
	} else if slices.Contains(short, slowFaults[0]) {
		t.Errorf("%s is both", slowFaults[0])
	}
}
