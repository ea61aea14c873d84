//go:build e2e

package e2e

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/golden"
	"github.com/quorate/quorate/test/testcert"
)

// Runs the command-line scripts in testdata/script. They can use these commands in
// addition to those of testscript:
//
//	code N COMMAND...         runs the command and expects exit code N
//	mode FILE 0600            expects the file to have this mode
//	port NAME...              sets variables to free loopback addresses
//	certificate FILE NAME...  writes a certificate for the names to FILE.pem and FILE-key.pem
//	await FILE REGEXP         waits until a line of the file matches
//	shows ADDRESS NAME FILE   waits until a TLS server presents FILE.pem for the server name NAME
func TestCommandLineScripts(t *testing.T) {
	bin := t.TempDir()
	if err := os.Symlink(e2ekit.Binary, filepath.Join(bin, "quorate")); err != nil {
		t.Fatal(err)
	}
	e2ekit.RunScripts(t, testscript.Params{
		Dir:                filepath.Join("testdata", "script"),
		UpdateScripts:      golden.Rewrite(),
		RequireUniqueNames: true,
		Setup: func(e *testscript.Env) error {
			e.Setenv("PATH", bin+string(filepath.ListSeparator)+e.Getenv("PATH"))
			e.Setenv("QUORATE_ADDR", "127.0.0.1:1") // never contact a real replica on this host
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"code": exitsWith,
			"mode": hasMode,
			"port": freePorts(t),

			"certificate": writesCertificate,
			"await":       awaitMatch,
			"shows":       awaitCertificate,
		},
	})
}

func exitsWith(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: code N command args...")
	}
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		got = -1
		if e, ok := err.(interface{ ExitCode() int }); ok {
			got = e.ExitCode()
		}
	}
	if strconv.Itoa(got) != args[0] {
		ts.Fatalf("exit %d, want %s", got, args[0])
	}
}

func hasMode(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: mode file 0600")
	}
	info, err := os.Stat(ts.MkAbs(args[0]))
	ts.Check(err)
	want, err := strconv.ParseUint(args[1], 8, 32)
	ts.Check(err)
	if (uint64(info.Mode().Perm()) == want) == neg {
		ts.Fatalf("%s has mode %04o", args[0], info.Mode().Perm())
	}
}

func freePorts(t *testing.T) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, _ bool, args []string) {
		for _, name := range args {
			ts.Setenv(name, e2ekit.FreeAddress(t))
		}
	}
}

func writesCertificate(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: certificate file name...")
	}
	_, _, err := testcert.New(append(args[1:], "127.0.0.1")...).Write(ts.Getenv("WORK"), args[0])
	ts.Check(err)
}

func awaitMatch(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: await file regexp")
	}
	wanted, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	pollScript(ts, args[0]+" to have "+args[1], func() bool {
		b, err := os.ReadFile(ts.MkAbs(args[0]))
		return err == nil && wanted.Match(b)
	})
}

func awaitCertificate(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: shows address name file")
	}
	text, err := os.ReadFile(ts.MkAbs(args[2] + ".pem"))
	ts.Check(err)
	want, _ := pem.Decode(text)
	pollScript(ts, args[0]+" to show "+args[2], func() bool {
		c, err := tls.Dial("tcp", args[0], &tls.Config{ServerName: args[1], InsecureSkipVerify: true})
		if err != nil {
			return false
		}
		defer c.Close()
		return bytes.Equal(c.ConnectionState().PeerCertificates[0].Raw, want.Bytes)
	})
}

func pollScript(ts *testscript.TestScript, what string, ok func() bool) {
	for end := time.Now().Add(e2ekit.Timeout); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			ts.Fatalf("waited in vain for %s", what)
		}
	}
}
