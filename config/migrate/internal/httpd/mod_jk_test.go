package httpd_test

import (
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

func TestExclusionOfOneWorkerIsNarrowedToItsMount(t *testing.T) {
	r := migratetest.ConvertText(t, `Listen 80
JkWorkerProperty worker.a.port=8001
JkWorkerProperty worker.b.port=8002
JkMount /a/* a
JkMount /b/* b
JkUnMount /*.css a
`)
	migratetest.WantValue(t, r, "shared.rules", `{path_prefix: /a/, path_regex: ^/.*\.css$, action: reject}
{path_prefix: /a/, action: route, balancer: a}
{path_prefix: /b/, action: route, balancer: b}
{action: reject}`)
}
