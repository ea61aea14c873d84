package admin

import (
	"fmt"
	"testing"
)

func TestBodyWithCountlessFieldsIsRefusedEarly(t *testing.T) {
	body := []byte(`{"a":1`)
	for i := range 100 * maxFields {
		body = fmt.Appendf(body, `,"%d":1`, i)
	}
	body = append(body, '}')
	var err error
	allocations := testing.AllocsPerRun(1, func() { err = checkJSON(body) })
	if err == nil || allocations > 20*maxFields {
		t.Errorf("%.0f allocations and the error %v", allocations, err)
	}
}
