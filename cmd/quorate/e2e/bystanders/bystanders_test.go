//go:build check

package bystanders

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/bystander"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testenv"
)

func TestCheckBystandersTomcat(t *testing.T) {
	t.Parallel()
	classes := javatest.Build(t, "testdata/bystander")
	var http, ajp [2]string
	for i, name := range bystander.Workers {
		ports := javatest.Start(t, classes, []string{"-Xmx512m", "-Dworker=" + name}, "TomcatWorker").Expect("listening")
		http[i], ajp[i] = "127.0.0.1:"+ports[0], "127.0.0.1:"+ports[1]
	}
	checkServletBystanders(t, http, ajp)
}

func TestCheckBystandersWildFly(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	var http, ajp [2]string
	for i, name := range bystander.Workers {
		http[i], ajp[i] = startBystanderWildFly(t, name)
	}
	checkServletBystanders(t, http, ajp)
}

func TestCheckBystandersGRPCJava(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	classes := javatest.Build(t, "testdata/bystander")
	cfg := bystander.Config{Protocol: bystander.GRPC}
	for i, name := range bystander.Workers {
		ports := javatest.Start(t, classes, []string{"-Xmx512m", "-Dworker=" + name}, "GrpcWorker").Expect("listening")
		cfg.Addresses[i] = "127.0.0.1:" + ports[0]
	}
	bystander.Run(t, cfg)
}

func checkServletBystanders(t *testing.T, http, ajp [2]string) {
	configs := []bystander.Config{
		{Protocol: bystander.HTTP1, Addresses: http},
		{Protocol: bystander.AJP, Addresses: ajp},
		{Protocol: bystander.HTTP2, Addresses: http},
		{Protocol: bystander.GRPC, Addresses: http},
	}
	for _, cfg := range testenv.IfShort(configs[:2], configs) {
		t.Run(string(cfg.Protocol), func(t *testing.T) { bystander.Run(t, cfg) })
	}
}

// startBystanderWildFly starts a WildFly with the bystander application, and returns its addresses.
func startBystanderWildFly(t *testing.T, name string) (http, ajp string) {
	home, war := appserver.UnpackWildFly(t), t.TempDir()
	if err := os.CopyFS(war, os.DirFS("testdata/bystander/war")); err != nil {
		t.Fatal(err)
	}
	const sources = "testdata/bystander/src/main/java/"
	appserver.BuildWar(t, home, "shop", war, sources+"Script.java", sources+"ScriptServlet.java")

	file := filepath.Join(home, "standalone", "configuration", "standalone.xml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	changed := appserver.ReplaceOnce(t, string(text), [][2]string{
		{`<http-listener `, `<ajp-listener name="ajp" socket-binding="ajp"/><http-listener `},
		// Each held request occupies a thread, and the default is only 16 for each core.
		{`<worker name="default"`, `<worker name="default" task-max-threads="200"`},
	}...)
	if err := os.WriteFile(file, []byte(changed), 0o644); err != nil {
		t.Fatal(err)
	}

	args, addresses := []string{"-Dworker=" + name}, map[string]string{}
	for _, listener := range []string{"http", "https", "ajp", "management.http"} {
		addresses[listener] = e2ekit.FreeAddress(t)
		_, port, _ := net.SplitHostPort(addresses[listener])
		args = append(args, fmt.Sprintf("-Djboss.%s.port=%s", listener, port))
	}
	appserver.LaunchWildFly(t, home, name, nil, args...)
	return addresses["http"], addresses["ajp"]
}
