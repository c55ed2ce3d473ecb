//go:build nightly && linux

package machinetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// workplace is an operator's directory on the host, with the chart and values.yaml.
type workplace struct {
	t   *testing.T
	dir string
}

func newWorkplace(t *testing.T) workplace {
	tier.Tool(t, "helm")
	w := workplace{t, t.TempDir()}
	check(t, os.CopyFS(w.dir, os.DirFS("testdata/kubernetes")))
	host(t, "cp", packaged(t, "parley-chat-*.tgz"), w.dir)
	return w
}

// command inherits only PATH, so it cannot find a real cluster.
func (w workplace) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = w.dir
	cmd.WaitDelay = time.Second
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + w.dir, "GOGC=400",
		"KUBECONFIG=" + filepath.Join(w.dir, "kubeconfig"), "SSL_CERT_FILE=" + filepath.Join(w.dir, "cert.pem")}
	return cmd
}

func (w workplace) try(script string) (string, error) {
	ctx, stop := context.WithTimeout(context.Background(), 2*patience)
	defer stop()
	out, err := w.command(ctx, "bash", "-eo", "pipefail", "-c", script).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("$ %s\n%s%w", script, out, err)
	}
	return string(out), err
}

// run runs a script that must succeed, and print all texts.
func (w workplace) run(script string, texts ...string) string {
	w.t.Helper()
	out, err := w.try(script)
	check(w.t, err)
	check(w.t, contains(out, texts...))
	return out
}

// refuses runs a script that must fail, and print all texts.
func (w workplace) refuses(script string, texts ...string) {
	w.t.Helper()
	out, err := w.try(script)
	if err == nil {
		w.t.Fatalf("%s has succeeded:\n%s", script, out)
	}
	check(w.t, contains(out, texts...))
}

// await repeats a script until it succeeds and prints all texts.
func (w workplace) await(script string, texts ...string) (out string) {
	w.t.Helper()
	await(w.t, script, func() (err error) {
		if out, err = w.try(script); err != nil {
			return err
		}
		return contains(out, texts...)
	})
	return out
}

// example writes the manual's values that contain a text into a file, and returns its name.
func (w workplace) example(text string) string {
	w.t.Helper()
	page, err := os.ReadFile(filepath.Join(repository, "docs/operating/kubernetes.md"))
	check(w.t, err)
	return w.write(strings.TrimPrefix(find(w.t, "```yaml\n[^`]*"+text+"[^`]*", string(page)), "```yaml"))
}

// write returns the name of a new file.
func (w workplace) write(text string) string {
	name := filepath.Join(w.t.TempDir(), "values.yaml")
	check(w.t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

// start runs a program until the test ends.
func (w workplace) start(line string) {
	words := strings.Fields(line)
	proctest.Start(w.t, w.command(context.Background(), tier.Tool(w.t, words[0]), words[1:]...))
}

// startControlPlane needs the files of prepare.sh.
func (w workplace) startControlPlane() {
	w.start("etcd --unsafe-no-fsync --log-level=error")
	w.start(`kube-apiserver --etcd-servers=http://127.0.0.1:2379 --service-cluster-ip-range=10.96.0.0/24
		--tls-cert-file=cert.pem --tls-private-key-file=key.pem --token-auth-file=tokens.csv --authorization-mode=RBAC
		--service-account-issuer=test --service-account-key-file=cert.pem --service-account-signing-key-file=key.pem
		--kubelet-preferred-address-types=InternalIP --bind-address=` + hostIP + " --advertise-address=" + hostIP)
	w.await("kubectl get --raw /readyz")
	const alone = " --kubeconfig=kubeconfig --leader-elect=false --secure-port=0"
	w.start("kube-controller-manager --node-monitor-grace-period=10m" + alone)
	// By default, a pod whose wake-up the scheduler has missed waits five minutes, which is as long as the tests wait.
	w.start("kube-scheduler --pod-max-in-unschedulable-pods-duration=20s" + alone)
}

// startKubernetes returns the only node of a new cluster. The control plane, DNS, the Ingress controller and kube-proxy
// run on the host, which is faster. So node ports are at the host's address.
func (w workplace) startKubernetes() *machine {
	w.run("./prepare.sh " + packaged(w.t, "*_amd64.image.tar")) // first, because the node's clock falls behind
	node := boot(w.t, hardware{memoryMiB: 3072, cpus: 1, bare: true, ownClock: true})
	host(w.t, "ip", "route", "add", "10.244.0.0/24", "via", guestIP, "dev", "machine", "src", hostIP)
	w.startControlPlane()
	w.start("coredns")
	w.start(`traefik --providers.kubernetesingress --global.checknewversion=false
		--entrypoints.websecure.http.tls --entrypoints.websecure.address=` + hostIP + ":443")
	w.run("kubectl create -f objects.yaml; kubectl create secret tls chat-tls --cert cert.pem --key key.pem")
	w.t.Cleanup(func() {
		w.explainFailure()
		node.explainFailure() // while the control plane runs, for -hold
	})
	node.put(filepath.Join(w.dir, "node.sh"), "/run/node.sh")
	node.run("/run/node.sh " + serveOnHost(w.t, http.FileServer(http.Dir(w.dir))))
	w.run("kubectl wait node/node --for=create --timeout=5m; kubectl wait node/node --for=condition=Ready --timeout=5m")
	w.start(`kube-proxy --kubeconfig=kubeconfig --hostname-override=node --proxy-mode=nftables --oom-score-adj=0
		--conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
		--nodeport-addresses=` + hostIP + "/32")
	return node
}

// serveOnHost returns the URL at which the machine reaches a handler.
func serveOnHost(t *testing.T, h http.Handler) string {
	l, err := net.Listen("tcp", hostIP+":0")
	check(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go http.Serve(l, h) // ends with the listener
	return "http://" + l.Addr().String()
}

func (w workplace) explainFailure() {
	if w.t.Failed() {
		out, _ := w.try(`kubectl get pods,pvc -o wide; kubectl events | tail -20
			kubectl logs -l app.kubernetes.io/name=parley-chat --prefix --tail=25`)
		w.t.Logf("in %s:\n%s", w.dir, out)
	}
}
