package cli

import (
	"bytes"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/golden"
)

func TestDoctorText(t *testing.T) {
	var b bytes.Buffer
	printFindings(&b, []api.Finding{
		{Result: "ok", What: "data directory", Detail: "writable, 41.0 GiB free, fsync 2.1ms"},
		{Result: "warn", What: "open files", Detail: "limit 1024, but 20000 connections need 41000 (LimitNOFILE)"},
		{Result: "fail", What: "udp 10.0.0.13:7301", Detail: "no response over UDP, but TCP works"},
	}, false)
	golden.Text(t, "doctor", b.String())
}
