package cli

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestLifetimeIsADurationOrANumberOfDays(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90d": 90 * 24 * time.Hour, "1h30m": 90 * time.Minute, "1ns": 1,
		"0d": 0, "0s": 0, "-1h": 0, "-1d": 0, "90": 0, "1.5d": 0, "d": 0, // invalid
	} {
		got, err := parseLifetime(text)
		if got != want || (err != nil) != (want == 0) {
			t.Errorf("%s: %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestTokenWorksFromAddingUntilRevocation(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, servertest.RequireTokens(t))
	runWith := func(token, command string) commandResult {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		return runAgainst(s, command, "--token-file", file)
	}
	const ops = servertest.AdminToken
	runWith(ops, "tokens add alice --role boss").want(t, 2)
	runWith(ops, "tokens add alice --role view --expires soon").want(t, 2)
	added := runWith(ops, "tokens add alice --role view --expires 90d").want(t, 0)
	if len(strings.Fields(added.stdout)) != 1 || added.stderr != "" {
		t.Errorf("the output is %q and %q, want only the token", added.stdout, added.stderr)
	}
	alice := added.stdout
	runWith(alice, "upgrade finalize --dry-run").want(t, 0, "Nothing to finalize")
	runWith(alice, "upgrade finalize").want(t, 1, "admin role")

	var list api.Tokens
	runWith(ops, "tokens list -o json").decode(t, &list)
	if len(list.Tokens) != 2 || list.Tokens[0].Expires == nil || list.Tokens[0].LastUsed == nil {
		t.Fatalf("the tokens are %+v", list.Tokens)
	}
	if lifetime := time.Until(*list.Tokens[0].Expires).Round(24 * time.Hour); lifetime != 90*24*time.Hour {
		t.Errorf("the token expires in %v", lifetime)
	}
	table := strings.Join(strings.Fields(runWith(ops, "tokens list").want(t, 0).stdout), " ")
	for _, row := range []string{"alice view cluster ops in ", "ops admin file - never "} {
		if !strings.Contains(table, row) {
			t.Errorf("the table lacks %q: %s", row, table)
		}
	}

	runWith(ops, "tokens revoke ops").want(t, 1, "admin.tokens_file")
	runWith(ops, "tokens revoke alice").want(t, 0, "Revoked alice")
	runWith(alice, "upgrade finalize --dry-run").want(t, 1, "not listed")
}

func TestGeneratedTokenGoesToANewFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ops.token")
	command := "tokens generate ops --role admin --out " + file
	line := runOffline(command).want(t, 0).stdout
	runOffline(command).want(t, 2, "already exists")
	token, err := os.ReadFile(file)
	if want := fmt.Sprintf("ops admin %x\n", sha256.Sum256(bytes.TrimSpace(token))); err != nil || line != want {
		t.Errorf("printed %q, want %q (%v)", line, want, err)
	}
	if mode, err := fsutil.Permissions(file); err != nil || mode&0o077 != 0 {
		t.Errorf("mode %o, %v", mode, err)
	}
	if output := runOffline(command+"2 -o json").want(t, 0, `"line":`).stdout; strings.Contains(output, `"token"`) {
		t.Errorf("the output has the token: %s", output)
	}
}

func TestDeployTokenNamesItsBalancer(t *testing.T) {
	var fields map[string]string
	runOffline("tokens generate ci --role deploy --balancer Shop -o json").decode(t, &fields)
	clitest.WantText(t, fields["balancer"], "shop")
	clitest.WantText(t, fields["line"], "ci deploy ... balancer=shop")
}
