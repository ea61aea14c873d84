//go:build check

package grpc

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
)

// The programs in testdata/grpc are each a server and a client of the service test.Echo, whose
// methods Unary, Upload, Download and Chat are the four call types. Every message is a string.
//
// A server executes the steps of each request message, which are separated by semicolons. It joins
// the replies with "+" if the method has only one, and echoes the metadata in headers and trailers.
//
//	headers            send the response headers
//	sleep:MS           wait
//	hang:ID            print "hanging ID.", and "cancelled ID." once the call is cancelled
//	fail:HEX           end with FAILED_PRECONDITION and these details
//	unavailable:NAME   end with UNAVAILABLE if the server has this name
//	name, deadline     reply with the server's name, or the minutes until the deadline
//	anything else      reply with the step itself
//
// A client has one connection for each URL, and reads these commands. It prints what it receives
// after the call's ID, and ends with "ID status CODE MESSAGE".
//
//	ID start URL METHOD SECONDS   start a call with a deadline, unless that is 0; the method can be "reflect"
//	ID send TEXT, ID close, ID cancel

var grpcLibraries = []string{"grpc-java", "grpcio"}

// grpcPeers starts gRPC servers and clients, which share one certificate.
type grpcPeers struct {
	t         *testing.T
	commands  map[string][]string
	cert, key string
}

// newGRPCPeers builds the Java program. A child process in other namespaces, which cannot download
// anything, finds it in the cache.
func newGRPCPeers(t *testing.T) *grpcPeers {
	t.Helper()
	classes := javatest.Build(t, "testdata/grpc")
	cache, _ := os.UserCacheDir()
	p := &grpcPeers{t: t, commands: map[string][]string{
		"grpc-java": {"java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-cp", classes, "Peer"},
		"grpcio":    {filepath.Join(cache, "quorate/grpcio-1.86.1/bin/python"), "-Xutf8", "testdata/grpc/peer.py"},
		"grpcurl":   {filepath.Join(cache, "quorate/grpcurl-1.9.4/grpcurl")},
	}}
	for name, command := range p.commands {
		if _, err := exec.LookPath(command[0]); err != nil {
			t.Fatalf("%s is missing; run .ci/install grpc: %v", name, err)
		}
	}
	p.cert, p.key = e2ekit.WriteCertificate(t, "127.0.0.1")
	return p
}

func (p *grpcPeers) command(program string, args ...string) *exec.Cmd {
	command := slices.Concat(p.commands[program], args)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.SysProcAttr = childproc.Attributes()
	return cmd
}

// run starts cmd until the test ends, and waits until its output contains ready.
func (p *grpcPeers) run(name, ready string, cmd *exec.Cmd) *localcluster.Process {
	p.t.Helper()
	process, err := localcluster.Start(cmd, filepath.Join(p.t.TempDir(), "log"))
	if err == nil {
		p.t.Cleanup(func() {
			if process.Kill(); p.t.Failed() {
				p.t.Logf("%s:\n%s", name, process.Said(10))
			}
		})
		err = awaitOutput(process, ready)
	}
	if err != nil {
		p.t.Fatal(err)
	}
	return process
}

func awaitOutput(process *localcluster.Process, text string) error {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	return process.Await(ctx, text, func() error {
		if !strings.Contains(process.Said(1000), text) {
			return errors.New("not in the output")
		}
		return nil
	})
}

// A grpcWorker is a server, and an agent that registers it for all paths.
type grpcWorker struct {
	*grpcPeers
	c                              *e2ekit.Cluster
	library, name, scheme, address string
	server, agent                  *localcluster.Process
}

func (p *grpcPeers) startWorker(c *e2ekit.Cluster, library, name, scheme, address string) *grpcWorker {
	p.t.Helper()
	w := &grpcWorker{grpcPeers: p, c: c, library: library, name: name, scheme: scheme, address: address}
	w.startServer()
	w.startAgent()
	return w
}

func (w *grpcWorker) startServer() {
	host, port, _ := net.SplitHostPort(w.address)
	args := []string{"server", w.name, host, port}
	if w.scheme == "https" {
		args = append(args, w.cert, w.key)
	}
	w.server = w.run(w.name, "listening", w.command(w.library, args...))
}

func (w *grpcWorker) startAgent() {
	host, port, _ := net.SplitHostPort(w.address)
	_, mcmp := w.c.Addresses()
	w.agent = w.run("the agent of "+w.name, "msg=registered", exec.Command(e2ekit.Binary, "agent", "--mcmp", strings.Join(mcmp, ","),
		"--name", w.name, "--scheme", w.scheme, "--host", host, "--port", port))
	w.c.AwaitWorkersUp(w.name)
}

// A grpcCall is a call in progress.
type grpcCall struct {
	send          func(text string)
	close, cancel func()
	lines         chan string // what the client prints; closed at the end of the call
	output        string      // the lines that have been read
}

const timedOut = "the test has timed out\n"

// await reads the client's output up to a line that contains text, or to the end if text is empty.
func (c *grpcCall) await(text string) string {
	for timeout := time.After(silence + e2ekit.Timeout); ; {
		select {
		case line, ok := <-c.lines:
			if !ok {
				return c.output
			}
			if c.output += abbreviate(line) + "\n"; text != "" && strings.Contains(line, text) {
				return c.output
			}
		case <-timeout:
			c.output += timedOut
			return c.output
		}
	}
}

// abbreviate replaces a long line with its hash.
func abbreviate(line string) string {
	if len(line) < 10_000 {
		return line
	}
	return fmt.Sprintf("%d bytes with SHA-256 %x", len(line), sha256.Sum256([]byte(line)))
}

// A grpcClient starts a call. seconds is the deadline, or 0. It is safe for concurrent use.
type grpcClient func(url, method string, seconds int) *grpcCall

// unary makes a call and returns the reply, or the client's output as an error.
func (start grpcClient) unary(url, request string) (string, error) {
	call := start(url, "Unary", 30)
	call.send(request)
	call.close()
	if parts := strings.Split(call.await(""), `"`); len(parts) == 3 && strings.Contains(parts[2], "status OK") {
		return parts[1], nil
	}
	return "", errors.New(call.output)
}

func forEachLine(r io.Reader, f func(line string)) {
	lines := bufio.NewScanner(r)
	for lines.Buffer(nil, 64<<20); lines.Scan(); {
		f(lines.Text())
	}
}

func (p *grpcPeers) startClient(program string) grpcClient {
	p.t.Helper()
	if program == "grpcurl" {
		return p.startGRPCurl
	}
	cmd, stderr := p.command(program, "client", p.cert), new(bytes.Buffer)
	cmd.Stderr = stderr
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	var calls sync.Map
	var lastID atomic.Int64
	var reader sync.WaitGroup
	reader.Go(func() {
		forEachLine(out, func(line string) {
			id, text, _ := strings.Cut(line, " ")
			if lines, ok := calls.Load(id); ok {
				if lines.(chan string) <- text; strings.HasPrefix(text, "status ") {
					calls.Delete(id)
					close(lines.(chan string))
				}
			}
		})
	})
	p.t.Cleanup(func() {
		cmd.Process.Kill()
		reader.Wait()
		if cmd.Wait(); p.t.Failed() {
			p.t.Logf("the %s client:\n%s", program, e2ekit.Tail(stderr.Bytes(), 20))
		}
	})
	return func(url, method string, seconds int) *grpcCall {
		id, lines := fmt.Sprint(lastID.Add(1)), make(chan string, 200)
		calls.Store(id, lines)
		fmt.Fprintln(in, id, "start", url, method, seconds) // a write to a file is not interleaved with others
		return &grpcCall{lines: lines, send: func(text string) { fmt.Fprintln(in, id, "send", text) },
			close: func() { fmt.Fprintln(in, id, "close") }, cancel: func() { fmt.Fprintln(in, id, "cancel") }}
	}
}

// startGRPCurl is a grpcClient with one process for each call, which finds the method by reflection.
func (p *grpcPeers) startGRPCurl(url, method string, seconds int) *grpcCall {
	scheme, address, _ := strings.Cut(url, "://")
	args := []string{map[string]string{"http": "-plaintext", "https": "-cacert=" + p.cert}[scheme], "-connect-timeout=60"}
	if method == "reflect" {
		args = append(args, address, "describe", "test.Echo")
	} else {
		args = append(args, "-v", "-d=@", "-max-msg-sz=67108864", fmt.Sprint("-max-time=", seconds),
			"-rpc-header=x-text: one", "-rpc-header=x-text: two, three", "-rpc-header=x-data-bin: AP8KDQ==", address, "test.Echo/"+method)
	}
	cmd, lines := p.command("grpcurl", args...), make(chan string, 200)
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		panic(err) // newGRPCPeers has found the program
	}
	kill := func() { cmd.Process.Kill() }
	p.t.Cleanup(kill)
	go func() {
		defer close(lines)
		forEachLine(out, func(line string) { lines <- line })
		if cmd.Wait() == nil {
			lines <- "status OK"
		}
	}()
	return &grpcCall{lines: lines, send: func(text string) { fmt.Fprintf(in, "\"%s\"\n", text) }, close: func() { in.Close() }, cancel: kill}
}
