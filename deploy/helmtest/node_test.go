//go:build check

// Package helmtest tests the Helm chart on a real Kubernetes node.
// `make suite NAME=check-kubernetes` runs the test binary inside the namespaces that node.sh
// creates.
package helmtest

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// try runs a command line whose arguments contain no spaces.
func try(format string, args ...any) (string, error) {
	words := strings.Fields(fmt.Sprintf(format, args...))
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", words, err, out)
	}
	return string(out), err
}

func run(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := try(format, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// upgrade changes values and waits until the cluster is healthy with the given number of replicas.
func upgrade(t *testing.T, values string, replicas int) api.Status {
	t.Helper()
	run(t, "helm upgrade quorate ../helm --reuse-values --set %s", values)
	return awaitHealthy(t, replicas)
}

// awaitHealthy waits for the rollout and for a healthy cluster. The flags are those of `quorate status`.
func awaitHealthy(t *testing.T, replicas int, flags ...string) (s api.Status) {
	t.Helper()
	run(t, "kubectl rollout status statefulset/quorate --timeout 3m")
	e2ekit.WaitFor(t, 2*e2ekit.Timeout, "a healthy cluster", func() error {
		out, err := try("kubectl exec quorate-0 -- quorate status -o json %s", strings.Join(flags, " "))
		if err == nil && (json.Unmarshal([]byte(out), &s) != nil || !s.Cluster.Healthy || len(s.Replicas) != replicas) {
			err = fmt.Errorf("want %d replicas: %s", replicas, out)
		}
		return err
	})
	return s
}

// get requests a URL.
func get(url string) error {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err = io.Copy(io.Discard, resp.Body); err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", resp.StatusCode)
	}
	return err
}

// underLoad runs a step while it sends a request to the Service on a new connection every 10 ms. No
// request may fail.
func underLoad(t *testing.T, request loadgen.Request, name string, step func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		load := loadgen.Start(t, loadgen.Config{
			Targets: []string{net.JoinHostPort(request.Host, "80")}, Clients: 1, Rate: 100, Fresh: true, Timeout: 5 * time.Second,
			Visit: loadgen.Browse(request),
		})
		defer func() { t.Logf("figure: %s", load.Stop()) }()
		step(t)
	})
}

// useNamespace switches to a new namespace that enforces the restricted Pod Security Standard.
func useNamespace(t *testing.T, name string) {
	if os.Getenv("QUORATE_TEST_NODE") == "" {
		t.Skip("run `make suite NAME=check-kubernetes`, which starts a disposable node")
	}
	run(t, "kubectl create namespace %s", name)
	run(t, "kubectl label namespace %s pod-security.kubernetes.io/enforce=restricted", name)
	run(t, "kubectl config set-context --current --namespace %s", name)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(try("kubectl get pods"))
			t.Log(try("kubectl logs --selector app.kubernetes.io/name=quorate --prefix --tail 20"))
		}
		run(t, "kubectl delete namespace %s", name)
	})
}

// createAdminSecret creates the Secret of testdata/admin-tls.yaml, and returns the flags that a command
// in a pod needs. The certificate is also the client certificate and its CA.
func createAdminSecret(t *testing.T) (flags string) {
	cert, key := e2ekit.WriteCertificate(t, "127.0.0.1")
	run(t, "kubectl create secret tls admin --cert %s --key %s", cert, key)
	return fmt.Sprintf("--ca-file %s.crt --cert-file %[1]s.crt --key-file %[1]s.key", "/etc/quorate/secrets/admin/tls")
}

// checkProcessIDs checks the user and group of all three replicas, which are visible from the node.
func checkProcessIDs(t *testing.T, uid, gid int) {
	t.Helper()
	if pids := strings.Fields(run(t, "pgrep --euid %d --group %d --full ^/usr/bin/quorate.serve", uid, gid)); len(pids) != 3 {
		t.Errorf("%d replicas run as %d:%d, want 3", len(pids), uid, gid)
	}
}

func TestArbitraryUserWithMutualTLS(t *testing.T) {
	useNamespace(t, "arbitrary")
	flags := createAdminSecret(t)
	run(t, "kubectl create serviceaccount proxy")
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --values testdata/arbitrary-user.yaml --values testdata/admin-tls.yaml --values testdata/client-auth.yaml "+
		"--set image.repository=localhost/quorate,serviceAccountName=proxy")
	awaitHealthy(t, 3, flags)
	checkProcessIDs(t, 1000680000, 0)
}

// A rollout changes the user ID and the admin port of replicas that have data.
func TestUpgradeToArbitraryUserWithTLS(t *testing.T) {
	useNamespace(t, "converted")
	flags := createAdminSecret(t)
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --set image.repository=localhost/quorate")
	before := awaitHealthy(t, 3)
	checkProcessIDs(t, 65532, 65532)
	run(t, "helm upgrade quorate ../helm --reuse-values --values testdata/arbitrary-user.yaml --values testdata/admin-tls.yaml")
	after := awaitHealthy(t, 3, flags)
	checkProcessIDs(t, 1000680000, 0)
	if after.Cluster.ID != before.Cluster.ID || after.Replica.ID != before.Replica.ID {
		t.Errorf("replica %s of cluster %s became replica %s of cluster %s", before.Replica.ID, before.Cluster.ID, after.Replica.ID, after.Cluster.ID)
	}
}

func TestStaticFilesFromAnExtraVolume(t *testing.T) {
	useNamespace(t, "extras")
	run(t, "kubectl create configmap assets --from-literal site.css=body{}")
	_, version, _ := strings.Cut(run(t, "helm show chart ../helm"), "appVersion:")
	image := "localhost/quorate:" + strings.Fields(version)[0]
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --values testdata/extras.yaml "+
		"--set image.repository=localhost/quorate,extraInitContainers[0].image=%s", image)
	awaitHealthy(t, 3)
	address := run(t, "kubectl get service quorate -o jsonpath={.spec.clusterIP}")
	if got := run(t, "curl --silent --fail --retry 10 --retry-all-errors http://%s/static/site.css", address); got != "body{}" {
		t.Errorf("got %q", got)
	}
}

func TestCustomValues(t *testing.T) {
	useNamespace(t, "custom")
	cert, key := e2ekit.WriteCertificate(t, "site.test")
	run(t, "kubectl create secret tls site --cert %s --key %s", cert, key)
	run(t, "kubectl apply --filename testdata/servicemonitor-crd.yaml")
	run(t, "kubectl wait --for condition=Established --filename testdata/servicemonitor-crd.yaml")
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --values testdata/custom.yaml")
	cluster := awaitHealthy(t, 5).Cluster.ID
	address := run(t, "kubectl get service quorate -o jsonpath={.spec.clusterIP}")
	run(t, "curl --silent --fail --cacert %s --resolve site.test:443:%s https://site.test/.ready", cert, address)

	// Resolve the ServiceMonitor as the Prometheus operator does.
	monitor := strings.Fields(run(t, `kubectl get servicemonitor quorate -o jsonpath={.spec.selector.matchLabels.app\.kubernetes\.io/component}{"\n"}{.spec.endpoints[0].port}`))
	target := run(t, `kubectl get endpointslice --selector app.kubernetes.io/component=%s -o jsonpath={.items[0].endpoints[0].addresses[0]}:{.items[0].ports[?(@.name=="%s")].port}`, monitor[0], monitor[1])
	if err := get("http://" + target + "/metrics"); err != nil {
		t.Errorf("scrape: %v", err)
	}

	// Every restart loses the data directory.
	run(t, "kubectl rollout restart statefulset/quorate")
	if s := awaitHealthy(t, 5); s.Cluster.ID != cluster || s.Cluster.Voters != 5 {
		t.Errorf("after the rollout: %+v, want cluster %s with 5 voters", s.Cluster, cluster)
	}

	// Two of five voters stop simultaneously.
	run(t, "helm upgrade quorate ../helm --reuse-values --set replicas=3,config.shared.voters=3,applySharedSeparately=true")
	run(t, "kubectl rollout status statefulset/quorate --timeout 3m")
	run(t, "kubectl exec quorate-0 -- quorate config apply /etc/quorate/config/quorate.yaml")
	if s := awaitHealthy(t, 3); s.Cluster.ID != cluster || s.Cluster.Voters != 3 {
		t.Errorf("after scaling down: %+v, want cluster %s with 3 voters", s.Cluster, cluster)
	}
}

func TestDefaultValues(t *testing.T) {
	useNamespace(t, "defaults")
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --set image.repository=localhost/quorate")
	cluster := awaitHealthy(t, 3).Cluster.ID
	// Without a CPU request, the worker starves on a busy node.
	const resources = `{"spec":{"containers":[{"name":"worker","resources":{"requests":{"cpu":"500m"}}}]}}`
	run(t, "kubectl --namespace default run worker --image localhost/quorate:dev --override-type strategic --overrides %s -- "+
		"demo worker --name w1 --period 2s --mcmp quorate-mcmp.defaults:6666", resources)
	t.Cleanup(func() { run(t, "kubectl --namespace default delete pod worker") })
	page := loadgen.Request{Host: run(t, "kubectl get service quorate -o jsonpath={.spec.clusterIP}"), Path: "/shop/plain"}
	url := "http://" + page.Host + page.Path
	awaitTraffic := func(t *testing.T) { e2ekit.WaitFor(t, e2ekit.Timeout, "a response", func() error { return get(url) }) }
	// A replica can apply the registration later than the one that responds first.
	for ip := range strings.FieldsSeq(run(t, "kubectl get pods -o jsonpath={.items[*].status.podIP}")) {
		e2ekit.WaitFor(t, e2ekit.Timeout, "a response from "+ip, func() error { return get("http://" + ip + ":8080/shop/plain") })
	}
	awaitTraffic(t)

	underLoad(t, page, "upgrade", func(t *testing.T) { upgrade(t, "config.access_log.enabled=false", 3) })
	underLoad(t, page, "delete leader", func(t *testing.T) {
		run(t, "kubectl delete pod %s", awaitHealthy(t, 3).Cluster.Leader)
		awaitHealthy(t, 3)
	})
	underLoad(t, page, "scale", func(t *testing.T) {
		for _, n := range []int{5, 3, 5, 3} {
			upgrade(t, fmt.Sprint("replicas=", n), n)
		}
	})
	underLoad(t, page, "replace volumes", func(t *testing.T) {
		for i := range 3 {
			run(t, "kubectl delete pvc/data-quorate-%d pod/quorate-%[1]d", i)
			run(t, "kubectl wait --for create pod/quorate-%d --timeout 1m", i)
			run(t, "kubectl wait --for condition=Ready pod/quorate-%d --timeout 2m", i)
		}
		if id := awaitHealthy(t, 3).Cluster.ID; id != cluster {
			t.Errorf("the cluster ID changed from %s to %s", cluster, id)
		}
	})
	underLoad(t, page, "rollout waits for a replica that cannot join", func(t *testing.T) {
		const otherPods = "kubectl get pod quorate-0 quorate-1 -o jsonpath={..uid}"
		before := run(t, otherPods)
		run(t, "kubectl create secret generic wrong --from-literal secret=%s", strings.Repeat("ab", 32))
		run(t, "helm upgrade quorate ../helm --reuse-values --set existingSecret=wrong")
		e2ekit.WaitFor(t, e2ekit.Timeout, "a ready replica that has not joined", func() error {
			out, err := try("kubectl exec quorate-2 -- quorate health --joined")
			if !strings.Contains(out, "no contact with a leader") {
				return fmt.Errorf("%q, %v", out, err)
			}
			return nil
		})
		if _, err := try("kubectl wait --for condition=Ready pod/quorate-2 --timeout 10s"); err == nil || run(t, otherPods) != before {
			t.Error("the rollout continued")
		}
		run(t, "helm rollback quorate")
		run(t, "kubectl delete pod quorate-2")
		awaitHealthy(t, 3)
	})
	t.Run("cold start", func(t *testing.T) {
		run(t, "kubectl delete pod quorate-0 quorate-1 quorate-2")
		start := time.Now()
		awaitTraffic(t)
		t.Logf("figure: traffic resumed %s after the last pod had stopped", time.Since(start).Round(100*time.Millisecond))
		awaitHealthy(t, 3)
	})
	t.Run("quorum loss", func(t *testing.T) {
		run(t, "kubectl delete pvc/data-quorate-0 pvc/data-quorate-1 pod/quorate-0 pod/quorate-1")
		underLoad(t, page, "survivor stays in the Service", func(t *testing.T) {
			if _, err := try("kubectl wait --for condition=Ready=false pod/quorate-2 --timeout 15s"); err == nil {
				t.Error("the survivor is not ready")
			}
		})
		run(t, "kubectl delete pod quorate-2")
		awaitTraffic(t)

		run(t, "helm upgrade quorate ../helm --reuse-values --set recoverFrom=2")
		run(t, "kubectl wait --for condition=Complete job/quorate-recover --timeout 3m")
		run(t, "kubectl delete pvc data-quorate-0 data-quorate-1 data-quorate-3 data-quorate-4 --ignore-not-found")
		if s := upgrade(t, "recoverFrom=-1", 3); s.Cluster.ID == cluster || s.Workers.Total != 1 {
			t.Errorf("after the recovery: cluster %s with %d workers", s.Cluster.ID, s.Workers.Total)
		}
		awaitTraffic(t)
	})
}
