//go:build e2e

package e2e

import (
	"net"
	"net/http"
	"strings"
	"testing"
)

// These tests follow the tutorials as an ordinary user. Stand-ins replace Java and the application
// servers, which `make suite NAME=check-interop` and `make suite NAME=check-agent` test.

func TestTutorialCluster(t *testing.T) {
	followTutorial(t, "getting-started-cluster.md", func(r *reader) {
		r.run("quorate secret", 0, "3/3 voters")
		r.run("quorate demo worker", 0, "app-1")
		r.await("for n in 1 2 3; do curl", `(?s)(app-1.*){3}`)
		r.run("kill -9", 3, `(?s)app-1.*Degraded`)
		r.run("kill $(cat app-1.pid", 0, "")
	})
}

func TestTutorialSpringBoot(t *testing.T) {
	followTutorial(t, "getting-started-spring-boot.md", func(r *reader) {
		const terminated = 128 + 15 // the agent passes on the exit code of a command that SIGTERM has ended
		r.install("bin/java", `echo "java $*"; exec sleep 600`)

		r.saveYAML("quorate.yaml")
		replica := r.start(r.take("quorate serve"))
		r.awaitReplica()
		agent := r.take("PORT=8081")
		first, second := r.start(agent), r.start(strings.Replace(agent, "PORT=8081", "PORT=8082", 1))
		first.await("--server.port=8081")
		second.await("--server.port=8082")
		serveActuator(r.t, "127.0.0.1:8081")
		serveActuator(r.t, "127.0.0.1:8082")
		first.await("registered")
		second.await("registered")
		r.run("quorate config apply", 0, "")
		r.await("quorate workers", `(?s):8081.*:8082.*200 OK.*Set-Cookie: ROUTEID=`)
		first.interrupt(terminated)
		r.await("quorate events", "REMOVE")
		second.interrupt(terminated)
		replica.interrupt(0)
		r.omit("quorate agent --mcmp lb1", "it is an example for other hosts")
	})
}

// serveActuator responds to the health checks of the Spring Boot application.
func serveActuator(t *testing.T, address string) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	for _, path := range []string{"/shop/actuator/health", "/shop/actuator/health/readiness"} {
		mux.HandleFunc(path, func(http.ResponseWriter, *http.Request) {})
	}
	server := &http.Server{Handler: mux}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

func TestTutorialTomcat(t *testing.T) {
	followTutorial(t, "getting-started-tomcat.md", func(r *reader) {
		proxyList := r.find(`proxyList="([^"]+)"`)
		route := r.find(`jvmRoute="([^"]+)"`)
		r.install("bin/startup.sh", "quorate demo worker --context /examples --name "+route+" --mcmp "+proxyList+" &")

		replica := r.start(r.take("quorate serve"))
		r.awaitReplica()
		r.run("bin/startup.sh", 0, "")
		r.await("quorate workers", `(?s)app-1.*/examples`)
		r.await("curl -i", `(?s)200 OK.*Set-Cookie: JSESSIONID=\w+\.app-1`)
		r.run("quorate why", 0, "app-1")
		replica.interrupt(0)
	})
}

func TestTutorialWildFly(t *testing.T) {
	followTutorial(t, "getting-started-wildfly.md", func(r *reader) {
		port := r.find(`binding=lb1:add\(host=127.0.0.1,port=(\d+)\)`)
		r.install("bin/standalone.sh", `exec quorate demo worker --context / --name "${3#*=}" --mcmp 127.0.0.1:`+port)

		r.saveYAML("quorate.yaml")
		replica := r.start(r.take("quorate serve"))
		r.awaitReplica()
		wildFly := r.start(r.take("bin/standalone.sh"))
		r.await("quorate workers", `(?s)app-1.*200 OK`)
		wildFly.interrupt(0)
		replica.interrupt(0)
		for _, command := range []string{"bin/jboss-cli.sh <<", "bin/add-user.sh", "bin/jboss-cli.sh --connect"} {
			r.omit(command, "it only configures WildFly")
		}
	})
}

func TestTutorialTeams(t *testing.T) {
	followTutorial(t, "teams.md", func(r *reader) {
		const shopFile = "settings/teams/shop.yaml"
		r.saveNamedYAML("quorate.yaml")
		r.run("umask", 0, "")
		r.saveNamedYAML("settings/shared.yaml")
		r.saveNamedYAML("settings/teams/billing.yaml")
		shop := r.saveNamedYAML(shopFile)
		r.run("quorate config check", 0, "(?s)valid.*Applied at index")
		r.run("quorate demo worker --name shop-1", 0, "")
		r.expect("quorate workers", "quorate workers", 0, "3 workers, 3 available")
		r.run("sleep 2", 0, "200\n403\n")

		r.save(shopFile, shop+"    - "+r.find("adds `(.*?)`")+"\n")
		r.expect("quorate config apply settings", "", 2, r.output(shopFile))

		r.run("quorate tokens add", 0, "")
		r.run("quorate hold billing-1", 1, r.output("quorate: "))
		r.run("cat > deploy.sh", 0, "(?s)shop-1.*shop-2")
		r.run("export QUORATE_TOKEN_FILE=billing-ci", 0, "")
		r.expect("quorate workers", "quorate workers", 0, `billing-2`)
		r.run("quorate rollout rollback", 0, `(?s)shop-ci.*billing-ci.*wrong prices`)
		r.run("kill", 0, "")
	})
}
