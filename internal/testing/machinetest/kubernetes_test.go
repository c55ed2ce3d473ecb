//go:build nightly && linux

package machinetest

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// chartRun follows the manual's page on Kubernetes.
type chartRun struct {
	workplace
	node   *machine
	manual page
	parley string // the terminal client
	crowd  *crowd
	bucket atomic.Value // the last request that has come through the outgoing proxy, as text
}

// The chart founds one cluster, which keeps all that it acknowledges while its pods and volumes come and go.
func TestChartOnKubernetes(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	r := &chartRun{workplace: newWorkplace(t), manual: manual(t, "operating/kubernetes.md"),
		parley: program(t, "parley")}
	r.step("start Kubernetes", func() { r.node = r.startKubernetes() })
	r.step("install, and join from outside", r.install)
	clusters := watchClusters(t)
	r.step("delete the leader's pod", r.deleteLeader)
	r.step("restart all pods, with files opened by fsGroup", r.restartAll)
	r.step("lose pod 0's volume while it cannot reach the others", r.loseVolume)
	r.step("replace its server", r.replace)
	r.step("roll out a change", r.rollOut)
	r.step("reach a bucket through a proxy", r.reachBucket)
	r.step("refuse to stop voters, and a mistyped flag", r.refuseValues)
	r.step("hold a pod, refuse a rollout, and insist", r.insist)
	check(t, r.crowd.finish())
	r.crowd = nil
	seen := clusters()
	if len(seen) != 1 {
		t.Fatalf("the pods have answered for these clusters: %v", seen)
	}
	t.Logf("the pods have answered for one cluster: %v", seen)
	r.step("import from Slack", r.importSlack)
	r.step("uninstall, and restore into a new release", r.restore)
	r.step("grow from one server to three", r.grow)
	r.step("shrink to one", r.shrink)
	r.step("hold a pod that crashes, and restore it in place", r.repair)
}

// step also makes sure that the crowd is served afterwards.
func (r *chartRun) step(name string, do func()) {
	began := time.Now()
	do()
	if r.crowd != nil {
		check(r.t, r.crowd.progress())
	}
	r.t.Logf("%s: %v", name, time.Since(began).Round(time.Second))
}

// follow runs the manual's first command that contains a text.
func (r *chartRun) follow(text string, prints ...string) string {
	r.t.Helper()
	return r.run(r.manual.command(text), prints...)
}

func (r *chartRun) awaitReady(pods ...string) {
	r.t.Helper()
	for _, pod := range pods {
		r.await("kubectl wait --for=condition=Ready --timeout=1m pod/" + pod)
	}
}

func (r *chartRun) awaitLog(pod, text string) {
	r.t.Helper()
	r.await("kubectl wait --for=jsonpath={.status.phase}=Running --timeout=1m pod/"+pod+"; kubectl logs "+pod, text)
}

// statusOf asks a pod through its node port. It is nil if no server answers.
func statusOf(ctx context.Context, pod int) *wire.StatusReply {
	ctx, stop := context.WithTimeout(ctx, 10*time.Second)
	defer stop()
	status, _ := trust.ClusterKeys{}.AskStatus(ctx, fmt.Sprint(hostIP, ":", 30560+pod))
	return status
}

// watchClusters asks the pods in turn, until end is called. That counts their answers by the cluster's id.
func watchClusters(t *testing.T) (end func() map[string]int) {
	ctx, stop := context.WithCancel(t.Context())
	seen := map[string]int{}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if status := statusOf(ctx, i%3); status != nil {
				seen[fmt.Sprintf("%x", status.GetCluster())]++
			}
			<-time.After(5 * time.Second)
		}
	})
	return func() map[string]int {
		stop()
		watcher.Wait()
		return seen
	}
}

func (r *chartRun) install() {
	r.refuses("kubectl wait --for=create serviceaccount/default; kubectl run plain --image=none --dry-run=server",
		"restricted")
	r.run(render + allValues + " | kubectl create --dry-run=server --warnings-as-errors -f -")
	r.follow("create secret generic parley-founding")
	r.follow("helm install parley", "exec parley-0 -- parleyd invite --admin")
	r.follow("rollout status")
	link := find(r.t, `https://\S+`, r.follow("invite --admin"))
	servers := r.await("curl -fsS --cacert cert.pem https://proxy.example.test" + trust.ServersPath)
	r.run("openssl rand -hex 16 >password")
	r.terminal("join --name ada --password-file password " + link)
	r.terminal("send ada 'before the restore'")

	_, code, _ := strings.Cut(find(r.t, `https://\S+`, r.terminal("invite --uses 3")), "#")
	in, err := trust.ParseInvitation(strings.TrimSpace(servers) + "." + code)
	check(r.t, err)
	r.crowd = startCrowd(r.t, in)
}

func (r *chartRun) terminal(args string, prints ...string) string {
	r.t.Helper()
	return r.run(r.parley+" --timeout 3m "+args, prints...)
}

func (r *chartRun) deleteLeader() {
	var leader uint64
	await(r.t, "a leader", func() error {
		if leader = statusOf(r.t.Context(), 0).GetLeader(); leader == 0 {
			return errors.New("pod 0 knows none")
		}
		return nil
	})
	pod := fmt.Sprint("parley-", leader-1)
	r.run("kubectl delete pod " + pod)
	r.awaitReady(pod)
}

// restartAll changes the group of the volumes, so that the kubelet applies fsGroup to all files, as some
// drivers always do.
func (r *chartRun) restartAll() {
	r.node.run(
		"chgrp 0 /srv/volumes/*; for d in /srv/volumes/*/server; do install -m 600 /dev/null $d/../witness; done",
	)
	// If they were only deleted, the first could be back before the last has stopped.
	r.run(`kubectl scale statefulset/parley --replicas=0; kubectl wait --for=delete pods --all --timeout=5m
		kubectl scale statefulset/parley --replicas=3`)
	r.awaitReady("parley-0", "parley-1", "parley-2")
	for file, mode := range map[string]string{
		"witness": "660", "server": "700", "server/node.json": "600", "server/key.pem": "600",
	} {
		if got := r.node.run("stat -c %a /srv/volumes/*/" + file); got != strings.Repeat(mode+"\n", 3) {
			r.t.Fatalf("%s has the modes %q, want %s", file, got, mode)
		}
	}
}

func (r *chartRun) loseVolume() {
	others := r.run(`kubectl get pods parley-1 parley-2 -o jsonpath='{.items[*].status.podIP}' | tr ' ' ,`)
	r.node.run(fmt.Sprintf(`modprobe br_netfilter; nft 'add table ip cut; add chain ip cut pods { type filter hook forward priority 0; };
		add rule ip cut pods ip saddr != { %[1]s, %[2]s, 10.244.0.1 } ip daddr { %[1]s } drop'`, others, hostIP))
	r.follow("kubectl delete pvc")
	r.awaitLog("parley-0", "every founder must confirm that it is empty")
}

func (r *chartRun) replace() {
	r.node.run("nft delete table ip cut")
	r.awaitLog("parley-0", "invite server --instead-of n1")
	if status := statusOf(r.t.Context(), 0); status != nil {
		r.t.Fatalf("the empty pod has become a server: %v", status)
	}
	r.awaitReady("parley-1", "parley-2")
	r.refuses("kubectl drain node --dry-run=server --timeout=3s --delete-emptydir-data --pod-selector apps.kubernetes.io/pod-index=1",
		"disruption budget")
	r.follow("--instead-of n1", "Joined as n4")
	r.awaitReady("parley-0")
}

func (r *chartRun) importSlack() {
	var export bytes.Buffer
	archive := zip.NewWriter(&export)
	check(r.t, archive.AddFS(fstest.MapFS{
		"users.json": {Data: []byte(`[{"id": "U1", "name": "grace"}]`)},
		"channels.json": {Data: []byte(
			`[{"id": "C1", "name": "past", "created": 1577836800, "members": ["U1"]}]`,
		)},
		"past/2020-01-02.json": {Data: []byte(
			`[{"type": "message", "user": "U1", "text": "from Slack", "ts": "1577966400.000100"}]`,
		)},
	}))
	check(r.t, archive.Close())
	check(r.t, os.WriteFile(filepath.Join(r.dir, "export.zip"), export.Bytes(), 0o600))
	r.follow("import slack")
	r.terminal("room join past")
	r.terminal("history '#past'", "from Slack")
}

func (r *chartRun) restore() {
	r.follow("backup create")
	r.follow("helm uninstall")
	r.run("kubectl wait --for=delete pods -l app.kubernetes.io/name=parley-chat --timeout=5m")
	r.run("kubectl get pvc", "data-parley-0", "data-parley-1", "data-parley-2")
	r.refuses(r.manual.command("helm install parley")+" --set replicas=1", "an earlier release had more servers")

	r.follow("helm install chat")
	r.awaitLog("chat-0", "without the founding secret")
	r.run(strings.Replace(r.manual.command("backup restore"), "NAMESPACE", "team", 1))
	r.awaitReady("chat-0")
	r.follow("chat-0 -- parleyd confirm-restore")
	r.terminal(`join "$(kubectl exec chat-0 -- parleyd invite --no-code)"`)
	r.terminal("history ada", "before the restore")
}

// inRelease turns a command for the release parley into one for the release chat.
var inRelease = strings.NewReplacer("upgrade parley", "upgrade chat", "statefulset/parley", "statefulset/chat",
	"parley-0", "chat-0", "parley-1", "chat-1", "parley-2", "chat-2").Replace

// grow has a Secret again, which must admit nobody.
func (r *chartRun) grow() {
	r.follow("create secret generic parley-founding")
	r.run(inRelease(r.manual.command("helm upgrade")))
	admit := func(pod string) {
		r.awaitLog(inRelease(pod), "the cluster already exists")
		r.run(inRelease(r.manual.command("exec -i " + pod)))
	}
	admit("parley-1")
	r.await("curl -sS $(kubectl get pod chat-1 -o jsonpath={.status.podIP}):2058/readyz?voter", "is not a voter yet")
	admit("parley-2")
	r.run(inRelease(r.manual.command("rollout status")))
	r.terminal("send ada 'on three servers again'")
	r.run("kubectl exec chat-0 -- parleyd members", "needs 2 of its 3 voters")
}

func (r *chartRun) shrink() {
	r.await("kubectl exec chat-0 -- parleyd members remove n2 n3")
	r.run("helm upgrade chat parley-chat-*.tgz -f values.yaml --set replicas=1; kubectl rollout status statefulset/chat")
	r.terminal("history ada", "before the restore", "on three servers again")
}

// repair begins with the only server, whose store is then overwritten.
func (r *chartRun) repair() {
	follow := func(text string) string { return r.run(inRelease(r.manual.command(text))) }
	r.await("kubectl exec chat-0 -- parleyd backup list", ".backup")
	r.hold("chat-0")
	volume := r.run("kubectl get pvc data-chat-0 -o jsonpath={.spec.volumeName}")
	r.node.run("find /srv/volumes/" + volume + "/server/store -type f -exec shred --iterations=1 --exact {} +")
	follow("parley/hold-")
	r.await("kubectl get pod chat-0 -o jsonpath={..lastState.terminated.exitCode}", "74")

	r.hold("chat-0")
	follow("backup cat")
	r.run("kubectl exec -i chat-0 -- parleyd backup verify - <chat.backup")
	newest := find(r.t, `[^\s/]+\.backup`, follow("backup list"))
	r.run(strings.Replace(inRelease(r.manual.command("--from NAME")), "NAME", newest, 1))
	follow("parley/hold-")
	r.awaitReady("chat-0")
	r.follow("chat-0 -- parleyd confirm-restore")
	r.terminal(`join "$(kubectl exec chat-0 -- parleyd invite --no-code)"`)
	r.terminal("history ada", "before the restore")
}

// hold returns when the pod is held. It reads only the end of the log, which may also tell of an earlier hold.
func (r *chartRun) hold(pod string) {
	r.t.Helper()
	r.run(strings.Replace(r.manual.command("parley/hold=true"), "parley-0", pod, 1))
	r.await("kubectl logs --tail=2 "+pod, "this server is on hold")
}
