//go:build nightly && linux

package machinetest

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
)

// This file has the steps of TestChartOnKubernetes that upgrade the release.

var peerLinked = regexp.MustCompile(`time=(\S+) level=INFO msg="peer connected".* peer=(\w+)`)

// rollOut gives the pods their other Secrets, a proxy and a CA, and takes away the Secret that has founded the cluster.
func (r *chartRun) rollOut() {
	r.run(`echo secret >secret.txt; printf 'AWS_ACCESS_KEY_ID=FROMSECRET\nAWS_SECRET_ACCESS_KEY=secret\n' >key.txt; cp cert.pem ca.pem`)
	r.follow("kubectl delete secret")
	r.follow("generic parley-client")
	r.follow("generic parley-bucket")
	r.follow("configmap company-ca")
	r.run(`printf 'clientSecret: parley-client\nbucketSecret: parley-bucket\n' >>values.yaml`)
	r.run(fmt.Sprintf("sed 's|http://proxy.example.com:3128|%s|' %s >>values.yaml",
		r.startProxy(), r.example("outgoingProxy")))
	r.follow("helm upgrade")
	r.follow("rollout status")

	// Each pod was made only when both others had found the new address of the one before it. The order is 2, 1, 0.
	for pod := range 2 {
		made := r.run(fmt.Sprint("kubectl get -o jsonpath={.status.startTime} pod/parley-", pod))
		log := r.run(fmt.Sprint("kubectl logs parley-", pod+1))
		peers := map[string]bool{}
		for _, link := range peerLinked.FindAllStringSubmatch(log, -1) {
			if link[1] <= made {
				peers[link[2]] = true
			}
		}
		if len(peers) != 2 {
			r.t.Fatalf("pod %d was made at %s, when only %v had reached the next one:\n%s", pod, made, peers, log)
		}
	}
}

// startProxy returns the URL of a proxy, whose tunnels all end at a bucket that refuses each request.
func (r *chartRun) startProxy() string {
	certificate, err := tls.LoadX509KeyPair(filepath.Join(r.dir, "cert.pem"), filepath.Join(r.dir, "key.pem"))
	check(r.t, err)
	return serveOnHost(r.t, http.HandlerFunc(func(w http.ResponseWriter, connect *http.Request) {
		tunnel, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		bucket := tls.Server(tunnel, &tls.Config{Certificates: []tls.Certificate{certificate}})
		defer bucket.Close()
		_, _ = io.WriteString(tunnel, "HTTP/1.1 200 OK\r\n\r\n") // if this fails, so does the next read
		request, err := http.ReadRequest(bufio.NewReader(bucket))
		if err != nil {
			return
		}
		r.bucket.Store(connect.Host + " " + request.Header.Get("Authorization"))
		_, _ = io.WriteString(bucket, "HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	}))
}

// reachBucket uses a name that the pods cannot resolve, and a certificate that only the company's CA vouches for.
func (r *chartRun) reachBucket() {
	r.refuses("kubectl exec parley-0 -- parleyd backup verify https://bucket.example.test/bucket/chat.backup")
	check(r.t, contains(fmt.Sprint(r.bucket.Load()), "bucket.example.test:443", "Credential=FROMSECRET/"))
}

// refusesChange runs a command of Helm, which must fail and leave the StatefulSet as it is.
func (r *chartRun) refusesChange(script string, texts ...string) {
	r.t.Helper()
	const generation = "kubectl get statefulset parley -o jsonpath={.metadata.generation}"
	before := r.run(generation)
	r.refuses(script, texts...)
	if r.run(generation) != before {
		r.t.Fatalf("%s has changed the StatefulSet", script)
	}
}

func (r *chartRun) refuseValues() {
	upgrade := r.manual.command("helm upgrade")
	r.refusesChange(upgrade+" --set replicas=1", "remove-servers-first")
	r.follow("kubectl logs job/parley-remove", "parleyd members remove n2 n3")
	r.refusesChange(upgrade+" --set 'extraArgs={--bakups=off}'", "wrong-extra-args", "unknown flag: --bakups")
}

// insist has pod 1 down. The upgrade is the cure, because a hold ends with its pod.
func (r *chartRun) insist() {
	r.await(r.manual.command("--can-stop"))
	r.hold("parley-1")
	r.run(strings.Replace(r.manual.command("parleyd verify --deep"), "parley-0", "parley-1", 1),
		"No corruption found")
	r.refuses(r.manual.command("--can-stop"), "n2")

	upgrade := r.manual.command("helm upgrade") + " --set podPatch.metadata.labels.cured=yes"
	r.refusesChange(upgrade, "would-lose-majority", "n2")
	r.refusesChange("helm rollback parley 1", "rollback-not-safe", "n2")
	r.follow("pending-rollback")
	r.run("kubectl get pod parley-1 -o jsonpath='restarts: {..restartCount}'", "restarts: 0")

	r.run(upgrade+" --set insist=true", "n2", "insist is set")
	r.follow("rollout status")
	r.run("kubectl get pods -l cured=yes", "parley-0", "parley-1", "parley-2")
}
