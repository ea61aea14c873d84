//go:build check

package helmtest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// The example Deployment runs Spring Boot under the agent. Its rollouts fail no POST request.
func TestAgentDeployment(t *testing.T) {
	useNamespace(t, "agent")
	if out, err := exec.Command("sh", "-c", `python3 image.py localhost/shop:dev "$SHOP_ROOT" / 65532 | ctr -n k8s.io images import -`).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --set image.repository=localhost/quorate")
	awaitHealthy(t, 3)
	example, err := os.ReadFile("../agent/deployment.yaml")
	if err != nil {
		t.Fatal(err)
	}
	apply := exec.Command("kubectl", "apply", "--filename", "-")
	apply.Stdin = strings.NewReader(strings.NewReplacer("REGISTRY", "localhost", "VERSION", "dev").Replace(string(example)))
	if out, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run(t, "kubectl rollout status deployment/shop --timeout 5m")
	service := run(t, "kubectl get service quorate -o jsonpath={.spec.clusterIP}")
	order := loadgen.Request{Method: http.MethodPost, Host: service, Path: "/shop/visit", Body: "item=1"}
	underLoad(t, order, "rollout restart", func(t *testing.T) {
		for range 2 {
			run(t, "kubectl rollout restart deployment/shop")
			run(t, "kubectl rollout status deployment/shop --timeout 5m")
		}
		e2ekit.WaitFor(t, e2ekit.Timeout, "the old pods to end", func() error {
			if pods := strings.Fields(run(t, "kubectl get pods --selector app=shop -o name")); len(pods) != 2 {
				return fmt.Errorf("%v", pods)
			}
			return nil
		})
	})
	if s := awaitHealthy(t, 3); s.Workers.Total != 2 {
		t.Errorf("after the rollouts: %+v", s.Workers)
	}
}
