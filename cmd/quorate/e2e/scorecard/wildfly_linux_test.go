//go:build check

package scorecard

import (
	"os"
	"path/filepath"

	"github.com/quorate/quorate/test/appserver"
)

// withShopOnWildFly gives the shop a WildFly with shop.war, beside a Tomcat.
func withShopOnWildFly(s *shop) { s.useWildFly("shop", s.t.TempDir(), "default-host") }

// withRootOnWildFly is like withShopOnWildFly, but for ROOT.war. The workers have one proxy address, because
// a WildFly that boots hides a mistake of one replica by registering with the next.
func withRootOnWildFly(s *shop) {
	s.listedReplicas = 1
	s.context = ""
	s.useWildFly("ROOT", s.t.TempDir(), "default-host")
}

// withSecondHostOnWildFly is like withShopOnWildFly, but the shop has a virtual host of its own.
func withSecondHostOnWildFly(s *shop) {
	war := s.t.TempDir()
	s.must(os.Mkdir(filepath.Join(war, "WEB-INF"), 0o755))
	s.must(os.WriteFile(filepath.Join(war, "WEB-INF", "jboss-web.xml"), []byte("<jboss-web><virtual-host>shop</virtual-host></jboss-web>"), 0o644))
	s.useWildFly("shop", war, shopSite)

	const defaultHost = `<host name="default-host" alias="localhost">`
	const shopHost = `<host name="shop" alias="` + shopSite + `" default-web-module="none.war"/>`
	file := filepath.Join(s.workers[0].wildflyHome, "standalone", "configuration", "standalone-ha.xml")
	text := appserver.ReplaceOnce(s.t, appserver.ReadText(s.t, file), [2]string{defaultHost, shopHost + defaultHost})
	s.must(os.WriteFile(file, []byte(text), 0o644))
}

// useWildFly makes a WildFly the shop's first worker. Its archive has the given name, the shop's servlet,
// and the files in a directory. The worker that stays healthy is a Tomcat with the same alias, which
// needs a tenth of the CPU time to start.
func (s *shop) useWildFly(name, dir, alias string) {
	home := appserver.CloneWildFly(s.t, s.plan.WildFlyHome)
	appserver.BuildWar(s.t, home, name, dir, appserver.ShopSource)
	s.lacksHealthCheck = true // it is optional, and would hide a part of the boot
	s.workers = []*worker{
		{route: "w1", site: shopSite, wildflyHome: home},
		{route: "w2", site: shopSite, alias: alias},
	}
}

// bootWildFly starts a WildFly, and returns when it has deployed the application. It registers its
// AJP listener, as by default.
func (s *shop) bootWildFly(w *worker) {
	w.host.Run(func() {
		w.wildfly = appserver.StartWildFly(s.t, w.wildflyHome, w.route, "ajp", s.proxyList(), appserver.WildFlyPorts{}, "-Djboss.bind.address="+w.address)
	})
}

// reloadWildFly restarts all services of a WildFly within its process.
func (s *shop) reloadWildFly(w *worker) {
	w.wildfly.Ports["management.http"] = "9990"
	w.endSessions(func() { w.host.Run(w.wildfly.Reload) })
}
