package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestCommandsReportARefusal(t *testing.T) {
	t.Chdir(t.TempDir())
	runStubbed(t, []stubbedCommand{
		{"backup state.qb", nil, 1, "quorate: backup: lb1: refused\n"},
		{"drain --domain blue", nil, 1, "quorate: lb1: refused\n"},
		{"drain --zone dc1", nil, 1, "quorate: lb1: refused\n"},
		{"floating-ips move 192.0.2.1", nil, 1, "quorate: floating-ips move: lb1: refused\n"},
		{"hosts", nil, 1, "quorate: lb1: refused\n"},
		{"hosts forget a.example", nil, 1, "quorate: hosts forget: lb1: refused\n"},
		{"profile heap heap.pprof", nil, 1, "quorate: profile: lb1: refused\n"},
		{"reload --logs", nil, 1, "quorate: reload: lb1: refused\n"},
		{"replicas transfer", nil, 1, "quorate: replicas transfer: lb1: refused\n"},
		{"replicas transfer lb2", nil, 1, "quorate: replicas transfer lb2: lb1: refused\n"},
		{"replicas transfer lb9", clitest.Stubs{clitest.On(api.TransferLeadership, 404)}, 1, "quorate: replicas transfer: lb1: refused\n"},
		{"rollout status a.example/shop", nil, 1, "quorate: lb1: refused\n"},
		{"status --wait 1m", clitest.Stubs{clitest.On(api.GetStatus, 403, sampleStatus())}, 1, "quorate: lb1: refused\n"},
		{"tokens", nil, 1, "quorate: tokens: lb1: refused\n"},
		{"why --id 42", nil, 1, "quorate: lb1: refused\n"},
	})
}

func TestUsageErrorsNameTheMistake(t *testing.T) {
	t.Setenv("QUORATE_ADDR", clitest.Stubs{}.Start(t))
	for command, want := range map[string]string{
		"config history --limit 0":                     "--limit must be at least 1",
		"contexts forget a.example/ --alias b.example": "specify only one",
		"hold --context a.example/ --alias b.example":  "specify only one",
		"recover":                                       "--yes is required without a terminal",
		"release --context /shop --wait":                "--wait requires a WORKER",
		"release w1 --timeout 1s":                       "--timeout requires --wait",
		"release w1 --wait --timeout 0s":                "must be positive",
		"workers --at soon":                             "--at",
		"workers roll --context /shop absent-script":    "the command after --",
		"workers roll --context /shop --":               "the command after --",
		"workers roll --context /shop -- absent-script": `"absent-script": executable file not found`,
		"xyzzy --now":                                   `unknown command "xyzzy"`,
		"config aply --prune":                           "did you mean apply?",
		"drain w1 --now":                                "unknown flag: --now",
	} {
		runOffline(command).want(t, 2, want)
	}
}
