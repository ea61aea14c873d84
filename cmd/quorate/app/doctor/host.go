package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// ExamineHost checks whether this host is ready for a replica with the given configuration. It is
// used when no replica is running.
func ExamineHost(ctx context.Context, conf *config.Config) []api.Finding {
	x := &report{}
	x.runConcurrently(
		func(x *report) { x.checkDataDir(conf.Replica.DataDir) },
		func(x *report) { x.checkOpenFiles(conf.Traffic.Limits.Connections) },
		func(x *report) { x.checkConfiguration(conf) },
		func(x *report) { x.checkCertificateFiles(conf) },
		func(x *report) { x.checkPorts(conf) },
		func(x *report) { x.checkSeeds(ctx, conf) },
	)
	return x.findings
}

// checkDataDir checks that the directory is writable, and measures its free space and fsync
// latency. Every registration waits for an fsync. The latency is the median of nine 4 KiB writes.
func (x *report) checkDataDir(dir string) {
	const what = "data directory"
	dir = nearestExisting(dir) // the replica creates missing directories
	f, err := os.CreateTemp(dir, "doctor-*")
	if err != nil {
		x.fail(what, "%v", err)
		return
	}
	defer os.Remove(f.Name())
	defer f.Close()
	var took []time.Duration
	for range 9 {
		start := time.Now()
		_, err := f.Write(make([]byte, 4096))
		if err := errors.Join(err, f.Sync()); err != nil {
			x.fail(what, "%v", err)
			return
		}
		took = append(took, time.Since(start))
	}
	slices.Sort(took)
	free, err := fsutil.Free(dir)
	if err != nil {
		x.fail(what, "%v", err)
		return
	}
	median := took[len(took)/2]
	measured := fmt.Sprintf("writable, %s free, fsync %.1fms", textfmt.Size(int64(free)), float64(median.Microseconds())/1000)
	switch {
	case free < 1<<30:
		x.warn(what, "%s: the Raft log and the archive may need more than 1 GiB", measured)
	case median > 50*time.Millisecond:
		x.warn(what, "%s: slow fsync delays registrations", measured)
	default:
		x.ok(what, "%s", measured)
	}
}

// nearestExisting returns the directory, or its nearest parent that exists.
func nearestExisting(dir string) string {
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(dir); !os.IsNotExist(err) {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// checkOpenFiles checks that the open file limit suffices for the given number of client
// connections.
func (x *report) checkOpenFiles(connections int) {
	const what = "open files"
	limit, err := hostenv.OpenFiles()
	switch {
	case err != nil:
		x.warn(what, "%v", err)
	case connections > hostenv.ConnectionsFor(limit):
		x.warn(what, "limit %d, but %d connections need %d (LimitNOFILE)", limit, connections, hostenv.FilesFor(connections))
	default:
		x.ok(what, "limit %d", limit)
	}
}

// checkConfiguration reports the warnings from loading the configuration, such as secret files that
// other users can read.
func (x *report) checkConfiguration(conf *config.Config) {
	for _, w := range conf.Warnings {
		x.warn("configuration", "%s", w)
	}
	if len(conf.Warnings) == 0 {
		x.ok("configuration", "valid, %s specified", textfmt.Plural(conf.KeysSet(), "setting", "settings"))
	}
}

// checkExpiry reports when each certificate expires, given the chains by file. It reports those whose
// renewal is overdue through the "soon" callback.
func (x *report) checkExpiry(chains map[string]certfile.Summary, soon func(what, format string, args ...any)) {
	advice := problem.Of(problem.CertificateExpires).Advice(true)
	now := time.Now()
	for _, file := range slices.Sorted(maps.Keys(chains)) {
		chain := chains[file]
		switch left := chain.NotAfter.Sub(now); {
		case now.Before(chain.Leaf.NotBefore):
			x.fail("certificate "+file, "%v. Check this host's clock, or replace the file", chain.CheckValid(now))
		case left <= 0:
			x.fail("certificate "+file, "expired %s ago. %s", textfmt.Duration(-left), problem.For(problem.CertificateExpires, problem.CauseExpired).Advice(true))
		case chain.IsExpiring(now):
			soon("certificate "+file, "expires in %s. %s", textfmt.Duration(left), advice)
		default:
			x.ok("certificate "+file, "expires in %s", textfmt.Duration(left))
		}
	}
}

// checkCertificateFiles loads the certificates of all listeners.
func (x *report) checkCertificateFiles(conf *config.Config) {
	chains, crls, failures := listenertls.Inspect(conf)
	for _, key := range slices.Sorted(maps.Keys(failures)) {
		x.fail(key, "%v", failures[key])
	}
	x.checkExpiry(chains, x.warn)
	x.checkCRLs(crls)
}

// checkPorts checks that every configured listen address is free.
func (x *report) checkPorts(conf *config.Config) {
	addresses := map[string]string{"admin.address": conf.Admin.Address}
	if conf.Metrics.Address != "" {
		addresses["metrics.address"] = conf.Metrics.Address
	}
	for i, l := range conf.Traffic.Listeners {
		addresses[localconfig.ListenerKey("traffic", i)] = l.Address
	}
	for i, l := range conf.MCMP.Listeners {
		addresses[localconfig.ListenerKey("mcmp", i)] = l.Address
	}
	if !conf.Standalone() {
		addresses["cluster.address"] = conf.Cluster.Address
	}
	for _, key := range slices.Sorted(maps.Keys(addresses)) {
		l, err := hostenv.Bind(addresses[key], key, nil)
		if oserr.Is(err, syscall.EADDRNOTAVAIL) {
			x.warn("port", "%s (%s) is not currently assigned to this host", addresses[key], key)
			continue
		}
		if err != nil {
			x.fail("port", "%v", err)
			continue
		}
		l.Close()
		x.ok("port", "%s (%s) is free", addresses[key], key)
	}
}

// checkSeeds contacts the addresses in cluster.join as a replica would.
func (x *report) checkSeeds(ctx context.Context, conf *config.Config) {
	if conf.Standalone() || len(conf.Cluster.Join) == 0 {
		return
	}
	secrets, err := localconfig.ClusterSecrets(conf)
	if err != nil {
		x.fail("cluster.secret_file", "%v", err)
		return
	}
	g, err := gossip.Open(gossip.Config{ID: "doctor", Bind: conf.Cluster.GossipAddress, Advertise: conf.Cluster.AdvertiseAddress, Keys: localconfig.GossipKeys(secrets)})
	if err != nil {
		x.fail("port", "%v", hostenv.ExplainListen(err, "cluster.gossip_address", conf.Cluster.GossipAddress))
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = g.Run(ctx) // a failure shows up in the pings below
	}()
	defer func() { cancel(); <-ended }()
	for len(g.Members()) == 0 { // gossip lists the local member once it is running
		select {
		case <-ended:
			x.fail("gossip", "failed to start on %s", conf.Cluster.GossipAddress)
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
	var checks []func(*report)
	for _, seed := range conf.Cluster.Join {
		checks = append(checks, func(x *report) { x.checkGossip(ctx, g, seed, "") })
	}
	x.runConcurrently(checks...)
}

// checkGossip contacts an address over both TCP and UDP, because firewalls often allow only one of
// them. The "silent" argument is the replica's name if its cluster port is unresponsive too, and
// empty otherwise.
func (x *report) checkGossip(ctx context.Context, g *gossip.Gossip, address, silent string) {
	tcp := tryConnect(ctx, "tcp", address)
	var udp error
	for range 3 { // retry, because UDP packets can be lost
		_, udp = g.Ping(address)
		if udp == nil || ctx.Err() != nil {
			break
		}
	}
	_, port, _ := net.SplitHostPort(address)
	switch {
	case tcp == nil && udp == nil:
		x.ok("udp "+address, "reachable over UDP and TCP")
	case tcp == nil && silent != "": // the kernel accepts connections even for a hung process
		x.fail("gossip "+address, "%s accepts connections but does not respond: restart it. If that does not help, check that both replicas have the same cluster secret", silent)
	case tcp == nil:
		x.fail("udp "+address, "no response over UDP, but TCP works: allow UDP port %s in the firewall, and check that both replicas have the same cluster secret", port)
	case udp == nil:
		x.fail("tcp "+address, "%v, but UDP works: allow TCP port %s in the firewall", tcp, port)
	default:
		x.fail("gossip "+address, "%v", tcp)
	}
}

// tryConnect opens a connection and closes it again.
func tryConnect(ctx context.Context, network, address string) error {
	conn, err := (&net.Dialer{Timeout: 3 * time.Second}).DialContext(ctx, network, address)
	if err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok {
			return op.Err
		}
		return err
	}
	return conn.Close()
}

// checkCRLs reports when the CRLs in each file expire.
func (x *report) checkCRLs(crls map[string]*clientca.CRL) {
	now := time.Now()
	for _, file := range slices.Sorted(maps.Keys(crls)) {
		if l := crls[file]; listenertls.IsOverdue(l, now) {
			x.fail("CRL "+file, "%s. %s", textfmt.Expiry(l.NextUpdate, now), problem.Of(problem.CRLExpires).Advice(true))
		} else {
			x.ok("CRL "+file, "%s", textfmt.Expiry(l.NextUpdate, now))
		}
	}
}
