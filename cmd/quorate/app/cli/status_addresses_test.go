package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestStatusCountsTheTrafficAddressesThatItDoesNotList(t *testing.T) {
	for count, want := range map[int]string{6: " 10.0.0.1:1005", 100: " 10.0.0.1:1005 and 94 more"} {
		var r api.Replica
		for i := range count {
			r.Addresses.Traffic = append(r.Addresses.Traffic, fmt.Sprint("10.0.0.1:", 1000+i))
		}
		if got := describeTrafficAddresses(r); !strings.HasSuffix(got, want) {
			t.Errorf("%d addresses: %s", count, got)
		}
	}
}
