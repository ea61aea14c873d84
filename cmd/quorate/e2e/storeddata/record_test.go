//go:build e2e

package storeddata

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/e2ekit"
)

var record = flag.Bool("record", false, "record the missing fixtures, with releases built from the Git history; needs Linux")

// With -record, this test creates the fixtures that do not exist yet.
func TestEveryReleaseHasFixtures(t *testing.T) {
	if last := releases[len(releases)-1]; last.schema < fsm.SchemaVersion-1 {
		t.Errorf("record the release with schema version %d before you start the next one", last.schema+1)
	}
	forEachFixture(t, func(t *testing.T, f fixture) {
		switch _, err := os.Stat(f.file()); {
		case err == nil:
		case *record:
			newRecorder(t, f).record()
		default:
			t.Errorf("%v; run this test with -record", err)
		}
	})
}

// A recorder runs a cluster of a release, and saves what it stores.
//
// A fixture contains the addresses of its replicas and workers, to which the replicas connect whenever
// it is opened. Each fixture therefore has its own loopback address, and ports below those of
// localcluster.FreePort, so that these connections never reach another test.
type recorder struct {
	*e2ekit.Cluster
	fixture  fixture
	host     string
	lastPort int
}

func newRecorder(t *testing.T, f fixture) *recorder {
	c := e2ekit.NewCluster(t, localcluster.Config{Program: e2ekit.BuildCommit(t, f.commit), Replicas: f.replicas, Set: []string{
		"cluster.snapshot_threshold=60", "cluster.trailing_logs=10", "replica.ready_delay=0s",
		"upstream.health.interval=1s", "upstream.health.remove_after=5s",
	}})
	r := &recorder{Cluster: c, fixture: f, host: fmt.Sprintf("127.129.%d.%d", f.schema, f.replicas), lastPort: 11900}
	if f.replicas > 1 {
		c.Join = nil
		for _, replica := range c.Replicas {
			replica.Cluster, replica.Gossip = r.nextAddress(), r.nextAddress()
			c.Join = append(c.Join, replica.Gossip)
		}
		for _, replica := range c.Replicas {
			c.WriteConfig(replica, fmt.Sprintf("  bootstrap_expect: %d\n", f.replicas))
		}
	}
	return r
}

func (r *recorder) nextAddress() string {
	r.lastPort++
	return net.JoinHostPort(r.host, strconv.Itoa(r.lastPort))
}

func (r *recorder) record() {
	for i := range r.Replicas {
		r.StartReplica(i)
	}
	r.run("status --wait 30s")
	r.awaitState("the newest schema version", func(s *fsm.State) bool { return s.Schema() == r.fixture.schema })

	r.createContents(false)
	r.sendRequests()
	r.awaitSnapshots()
	r.createContents(true)
	r.run("backup " + filepath.Join(r.Dir, backupName))
	backup, err := readState(filepath.Join(r.Dir, backupName))
	r.Must(err)
	r.Must(checkContents(backup.State, contentsOf(r.fixture.release)))
	r.stopReplicas(backup.Index)
	r.save()
}

func (r *recorder) createContents(followSnapshot bool) {
	for _, c := range contentsOf(r.fixture.release) {
		if c.followsSnapshot == followSnapshot {
			c.create(r)
		}
	}
}

// requestsPerReplica is the number of requests for /shop that the observations of each replica count.
const requestsPerReplica = 5

func (r *recorder) sendRequests() {
	for _, replica := range r.Replicas {
		for range requestsPerReplica {
			if status, _, err := e2ekit.Get(replica.Traffic, "/shop/", ""); status != http.StatusOK {
				r.T.Fatalf("%s: status %d, %v", replica.Name, status, err)
			}
		}
	}
}

// awaitSnapshots adds entries until every replica has taken a snapshot of the contents so far.
func (r *recorder) awaitSnapshots() {
	for load := range 70 {
		r.send("STATUS", "/", e2ekit.StatusBody("wiki-1", 1+load))
	}
	for _, replica := range r.Replicas {
		e2ekit.WaitFor(r.T, e2ekit.Timeout, "a snapshot of "+replica.Name, func() error {
			for _, file := range snapshotFiles(replica.Dir) {
				if snapshot, err := readState(file); err == nil && nodeOf(snapshot.State, "wiki-1").Load <= 70 {
					return nil
				}
			}
			return errors.New("there is none")
		})
	}
}

// stopReplicas kills the last replica once it has archived the last entry, and stops the others gracefully.
func (r *recorder) stopReplicas(lastIndex uint64) {
	last := len(r.Replicas) - 1
	e2ekit.WaitFor(r.T, e2ekit.Timeout, "the archive", func() error {
		return exec.Command(r.Program, "replay", "state", "--dir", r.Replicas[last].Dir, "--at", fmt.Sprint(lastIndex)).Run()
	})
	r.KillReplica(last)
	for i := range last {
		r.StopReplica(i)
	}
}

// save writes the fixture's file.
func (r *recorder) save() {
	dir := r.T.TempDir()
	r.Must(os.Rename(filepath.Join(r.Dir, backupName), filepath.Join(dir, backupName)))
	for _, replica := range r.Replicas {
		history, err := exec.Command(r.Program, r.fixture.listHistory(replica.Dir)...).Output()
		r.Must(err)
		if bytes.Contains(history, []byte(r.Dir)) {
			r.T.Fatalf("the history contains a path of this host:\n%s", history)
		}
		r.WriteFile(filepath.Join(dir, replica.Name+".jsonl"), string(history))
		r.Must(os.RemoveAll(filepath.Join(replica.Dir, "ballast"))) // it only reserves disk space
		r.Must(os.Rename(replica.Dir, filepath.Join(dir, replica.Name)))
	}
	var content bytes.Buffer
	files := zip.NewWriter(&content)
	r.Must(errors.Join(files.AddFS(os.DirFS(dir)), files.Close()))
	r.Must(os.WriteFile(r.fixture.file(), content.Bytes(), 0o644))
}

// run repeats a command of the release until it succeeds. Many commands are refused until the replicas
// have checked the workers.
func (r *recorder) run(command string) {
	r.T.Helper()
	e2ekit.WaitFor(r.T, e2ekit.Timeout, command, func() error { return tryCLI(r.Cluster, 0, strings.Fields(command)...) })
}

// apply changes the shared settings that the YAML text contains.
func (r *recorder) apply(settings string) {
	r.T.Helper()
	r.run("config apply " + r.WriteShared("%s", settings))
}

func (r *recorder) writeFile(name, text string) string {
	file := filepath.Join(r.T.TempDir(), name)
	r.WriteFile(file, text)
	return file
}

func (r *recorder) send(message, target, body string) {
	r.T.Helper()
	e2ekit.MustSendMCMP(r.T, r.Replicas[0].MCMP, message, target, body)
}

func (r *recorder) awaitState(what string, isReached func(*fsm.State) bool) {
	r.T.Helper()
	e2ekit.WaitFor(r.T, e2ekit.Timeout, what, func() error {
		s, err := fetchState(r.Cluster, 0)
		if err == nil && !isReached(s) {
			err = errors.New("the state does not have it")
		}
		return err
	})
}

// startServer starts a web server that responds with 200 to every request.
func (r *recorder) startServer() *httptest.Server {
	listener, err := net.Listen("tcp", r.nextAddress())
	r.Must(err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}}
	server.Start()
	r.T.Cleanup(server.Close)
	return server
}

// register starts a worker, and registers it with every replica, as mod_cluster does.
func (r *recorder) register(route, domain, alias string, contexts ...string) *httptest.Server {
	r.T.Helper()
	server := r.startServer()
	config := fmt.Sprintf("JVMRoute=%s&Host=%s&Port=%d&Type=http&StickySessionForce=No", route, r.host, r.lastPort)
	if domain != "" {
		config += "&Domain=" + domain
	}
	for _, replica := range r.Replicas {
		e2ekit.MustSendMCMP(r.T, replica.MCMP, "CONFIG", "/", config)
		for _, path := range contexts {
			e2ekit.MustSendMCMP(r.T, replica.MCMP, "ENABLE-APP", "/", "JVMRoute="+route+"&Alias="+alias+"&Context="+path)
		}
		e2ekit.MustSendMCMP(r.T, replica.MCMP, "STATUS", "/", e2ekit.StatusBody(route, 90))
	}
	return server
}
