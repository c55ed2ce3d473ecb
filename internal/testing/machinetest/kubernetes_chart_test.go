//go:build nightly && linux

package machinetest

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

const (
	renderUntrusted = "helm template parley parley-chat-*.tgz --set host=chat.example.com,image=localhost/parley-chat:test "
	render          = renderUntrusted + trustIngress
	trustIngress    = "--set 'ingress.trustedRanges={10.244.0.0/16}' "
)

// allValues turns on what one node cannot show.
const allValues = `--set replicas=5,clientSecret=client,storage.className=fast,ingress.className=public,nodeSelector.disk=ssd \
	--set 'terminals.addresses={a:2056,b:2056,c:2056,d:2056,e:443},imagePullSecrets={registry},tolerations[0].operator=Exists' \
	--set 'ingress.allowFrom[0].podSelector.matchLabels.app=proxy,ingress.trustedRanges={10.1.0.0/16},extraArgs={--log=json}' \
	--set companyCA.secret=ca,companyCA.key=ca.crt,service.type=NodePort,mailSecret=smtp `

const (
	onlyServers = " --show-only templates/servers.yaml"
	onlyJobs    = " --show-only templates/hooks.yaml"
)

// renders checks the output of a script, in which one space stands for all white space. A text after "!"
// must be absent.
func (w workplace) renders(script string, texts ...string) {
	w.t.Helper()
	out := strings.Join(strings.Fields(w.run(script)), " ")
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		if strings.Contains(out, text) == absent {
			w.t.Errorf("%s\nhas %q: %t, want %t, in:\n%s", script, text, absent, !absent, out)
		}
	}
}

// The rendered chart is the same each time, and has what a single node cannot show.
func TestRenderedChart(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	w.run("helm lint --strict parley-chat-*.tgz -f values.yaml")
	if first := w.run(render + allValues); w.run(render+allValues) != first {
		t.Error("a second helm template differs")
	}
	const servers = `matchLabels: app.kubernetes.io/name: parley-chat app.kubernetes.io/instance: "parley"`
	w.renders(render+allValues,
		"replicas: 5", ",parley-4.parley-servers.default.svc:2056 - --advertise",
		"maxUnavailable: 1 selector: "+servers,
		"podSelector: "+servers+` policyTypes: [Ingress] ingress: - ports: [{port: 2058}] `+
			`from: [{"podSelector":{"matchLabels":{"app":"proxy"}}}]`,
		"--web-proxy=10.1.0.0/16 ", "--client-secret-file=/run/client/secret", "mountPath: /run/client ",
		"--mail-password-file=/run/mail/password", "mountPath: /run/mail ", "secretName: smtp",
		"name: company-ca secret: items: - key: ca.crt path: roots.pem secretName: ca", "type: NodePort",
		"type: LoadBalancer", "pod-name: parley-4 ports: - name: parley port: 443",
		"parley-4.parley-servers.default.svc:2056=e:443")
	w.renders(render+"-f "+w.example("outgoingProxy"),
		"HTTPS_PROXY value: http://proxy.example.com:3128", "NO_PROXY value: .svc,.cluster.local,.corp.example.com",
		"!SSL_CERT_FILE")
	w.renders(render+"--set podMonitor.enabled=true,podMonitor.labels.release=watch", "kind: PodMonitor",
		"release: watch spec:")
	w.renders(render+
		"--set service.annotations.a=page,service.headlessAnnotations.a=names,commonAnnotations.b=all,commonLabels.c=it",
		"c: it annotations: a: page b: all spec: selector:", "a: names b: all spec: clusterIP:", "b: all helm.sh/hook:")
	w.renders(render, "/readyz?reachable", "--hold-file", "--can-stop")
}

// The chart renders only if the operator has said which pods may report a client's address.
func TestChartTrustsNoNetworkByDefault(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	const formerDefault = "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7"
	w.refuses(renderUntrusted, "set ingress.trustedRanges")
	w.refuses(renderUntrusted+"--set 'ingress.trustedRanges={"+formerDefault+"}'", "set ingress.trustedRanges")
	w.renders(render, "--web-proxy=10.244.0.0/16 ", "!NetworkPolicy")
	w.renders(renderUntrusted+"--set 'ingress.allowFrom[0].podSelector.matchLabels.app=proxy'",
		"--web-proxy="+formerDefault+" ", "kind: NetworkPolicy")
}

// The jobs ask about the pod that stops first. Only an upgrade insists.
func TestChartHooks(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	w.renders(render+onlyJobs, "helm.sh/hook: pre-rollback,pre-upgrade",
		"--may-be-new=true", "--of=parley-2.", "!--insist", "!--help")
	w.renders(render+allValues+onlyJobs, "--of=parley-4.", "found - --help - --log=json", "!remove-servers-first")
	w.renders(render+"--set replicas=1", "!--can-stop", "found - --help - --hold-file")
	w.renders(render+
		`--set 'podPatch.metadata.annotations.container\.apparmor\.security\.beta\.kubernetes\.io/parleyd=mine'`+
		onlyJobs,
		"kubernetes.io/check: mine", "!kubernetes.io/parleyd", "component: check")
	insisting := render + "--set insist=true" + onlyJobs
	w.renders(insisting+" | sed -n '/would-lose-majority/,/^---/p'", "hook: pre-upgrade ", "--insist")
	w.renders(insisting+" | sed -n '/rollback-not-safe/,/^---/p'", "hook: pre-rollback ", "!--insist")
}

// podPatch merges as kubectl patch does, and the jobs take what they need of it.
func TestChartPatchesPods(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	example := render + "--set outgoingProxy.url=http://proxy -f " + w.example("priorityClassName")
	inBoth := []string{"example.com/owner: it", "priorityClassName: important", "runAsNonRoot: true",
		"!65532", "!$patch"}
	w.renders(example+onlyServers, append(inBoth, "name: HTTPS_PROXY valueFrom: secretKeyRef:",
		"!http://proxy", "name: PARLEYD_DATA")...)
	w.renders(example+onlyJobs, append(inBoth, "!HTTPS_PROXY")...)

	patched := render + "-f " + w.write(`
podPatch:
  metadata: {labels: {mesh: "on"}}
  spec:
    securityContext: {runAsUser: 1000680000, fsGroup: null}
    automountServiceAccountToken: true
    affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: []}}}
    initContainers: [{name: before, image: tools}]
    containers:
      - {name: sidecar, image: tools}
      - name: parleyd
        imagePullPolicy: Always
        securityContext: {$patch: replace, readOnlyRootFilesystem: false}
        env: [{name: PARLEYD_RELEASE, $patch: delete}]
        ports: [{containerPort: 2057, hostPort: 2057}]
        volumeMounts: [{name: more, mountPath: /more}]
    volumes: [{name: tmp, hostPath: {path: /large}}, {name: more, emptyDir: {}}]
jobPatch:
  metadata: {labels: {mesh: "off"}}
  spec: {containers: [{name: check, resources: {limits: {memory: 1Gi}}}]}`)
	inBoth = []string{"runAsUser: 1000680000", "!fsGroup:", "automountServiceAccountToken: true", "nodeAffinity:",
		"imagePullPolicy: Always", "securityContext: readOnlyRootFilesystem: false terminationMessagePolicy"}
	w.renders(patched+onlyServers, append(inBoth, `mesh: "on"`, "podAntiAffinity:", `containers: - name: "parleyd"`,
		`name: "sidecar"`,
		"name: before", "!PARLEYD_RELEASE", "hostPort: 2057 name: metrics", "mountPath: /var/lib/parley",
		"mountPath: /more",
		"volumes: - hostPath: path: /large name: tmp -", "- emptyDir: {} name: more")...)
	w.renders(patched+onlyJobs, append(inBoth, `mesh: "off"`, `cpu: "1" memory: 1Gi`,
		"!image: tools", "!volumes:", "!podAntiAffinity")...)
}

// A parent chart can turn the chart on and off, name its objects, and remove a field.
func TestChartAsSubchart(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	w.run(`mkdir -p tools/charts; cp parley-chat-*.tgz tools/charts
		echo '{apiVersion: v2, name: tools, version: 1.0.0, dependencies: [
			{name: parley-chat, version: ">=0.0.0-0", alias: chat, condition: chat.enabled}]}' >tools/Chart.yaml
		echo '{global: {team: it}, chat: {enabled: true, host: chat.example.com, image: parley-chat, fullnameOverride: talk,
			ingress: {trustedRanges: [10.244.0.0/16]},
			podPatch: {spec: {securityContext: {runAsUser: {$patch: delete}}}}}}' >tools/values.yaml`)
	w.renders("helm template office tools", "serviceName: talk-servers", "--of=talk-2.talk-servers.",
		"!runAsUser", `!name: "office`)
	w.renders("helm template office tools --set chat.enabled=false", "!kind:")
	w.renders("helm template parley parley-chat-*.tgz --set enabled=false", "!kind:")
}

// A wrong value gets an error that names it, in plain words.
func TestChartRefusesWrongValues(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	const one = "replicas=1,terminals.addresses="
	const server = "podPatch.spec.containers[0].name=parleyd,podPatch.spec.containers[0]."
	for _, c := range [][2]string{
		{"replicas=2", "1, 3, 5"},
		{"replicaCount=3", "no value replicaCount: use replicas"},
		{"podAnnotations.a=b", "use podPatch.metadata.annotations"},
		{"extraEnv[0].name=A", "use env of the container parleyd"},
		{"ingress.hosts={a}", "no value ingress.hosts: use host"},
		{"companyCa.secret=ca", "write companyCA"},
		{"service.port=8080", "service has type, annotations"},
		{"colour=red", "helm show values"},
		{"host=", "set host to"},
		{"host=https://chat.example.com", "write only a name"},
		{"host=chat..example.com", "write only a name"},
		{"host=300.1.1.1", "write only a name"},
		{"host=10.1.1.1", "an Ingress needs a name"},
		{"image=", "set image to"},
		{"image=https://registry/parley", "write it as in"},
		{"clientSecret=Hunter2", "clientSecret must name an object"},
		{"mailSecret=Hunter2", "mailSecret must name an object"},
		{"fullnameOverride=Chat", "fullnameOverride must begin with a letter"},
		{"storage.size=20", "storage.size is 20: write a number and the unit"},
		{"storage.size=20GB", "storage.size is 20GB"},
		{"ingress.trustedRanges={all}", "no IP address or network"},
		{"ingress.trustedRanges={300.1.1.1}", "no IP address or network"},
		{"ingress.trustedRanges={10.0.0.0/33}", "no IP address or network"},
		{"ingress.trustedRanges={fc00::/129}", "no IP address or network"},
		{"ingress.trustedRanges={1::2::3}", "no IP address or network"},
		{"terminals.type=Ingress", "NodePort"},
		{"terminals.addresses={a,b,c}", `"a" is not HOST:PORT`},
		{"terminals.addresses={a:2056}", "has 1 of 3 addresses"},
		{"terminals.addresses={a:30560,b:30560,c:30561},terminals.type=NodePort", "a port twice"},
		{one + "{a:70000}", `"70000" is not a valid port`},
		{one + "{300.1.1.1:2056}", `"300.1.1.1" is no host`},
		{one + "{0.0.0.0:2056}", "is no host"},
		{one + "{[1:2]:2056}", "is no host"},
		{"resources.limits.memory=1gb", "resources.limits.memory is 1gb: write a number and a unit"},
		{"resources.limits.memory=512m", "less than a megabyte"},
		{"resources.limits.memory=128Mi", "less than the request of 256Mi"},
		{"resources.requests.cpu=2cores", "a number of cores"},
		{"resources.requests.ram=1Gi", "is no resource"},
		{"resources.requests.memory=512m", "less than a megabyte"},
		{"resources.requests.cpu=1Gi", "a number of cores"},
		{"image=registry/Parley:1", "write it as in"},
		{"image=registry/parley:1:2", "write it as in"},
		{"commonLabels.a=b c", "at most 63 letters"},
		{"outgoingProxy.except={300.1.1.1/99}", "write a host"},
		{"podMonitor.interval=0s", "with its unit"},
		{"extraArgs={--help}", "for the chart to decide"},
		{"extraArgs={--data=/tmp}", "for the chart to decide"},
		{"extraArgs={--log json}", "as one item"},
		{"outgoingProxy.url=proxy:3128", "must be a URL"},
		{"outgoingProxy.url=http://ada:secret@proxy:70000", `"70000" is not a valid port`},
		{"outgoingProxy.except={https://a}", "write a host"},
		{"companyCA.secret=a,companyCA.configMap=b", "has both"},
		{"companyCA.key=ca.crt", "also needs"},
		{"podMonitor.interval=15", "with its unit"},
		{`commonLabels.app\.kubernetes\.io/name=a`, "for the chart to decide"},
		{`podPatch.metadata.labels.app\.kubernetes\.io/instance=a`, "by which Kubernetes finds the pods"},
		{"podPatch.metadata.annotations.port=2057", "annotations"},
		{"podPatch.priorityClassName=a", "write podPatch.spec.priorityClassName"},
		{"podPatch.spec.volumes.name=a", "podPatch.spec.volumes must be a list"},
		{"podPatch.spec.securityContext=none", "must be a map"},
		{"podPatch.spec.containers[0].image=a", "needs the field name"},
		{"podPatch.spec.containers[0].name=parley", "The chart's own is called parleyd"},
		{server + "args={--log=json}", "in extraArgs"},
		{server + "resources.limits.memory=1gb", "containers[parleyd].resources.limits.memory is 1gb"},
	} {
		w.refuses(render+"--set '"+c[0]+"'", c[1])
	}
	for _, good := range []string{
		"host=10.1.1.1,ingress.enabled=false", "ingress.trustedRanges={0.0.0.0/0,::1,2001:DB8:0:0:0:0:0:1/128}",
		"storage.size=1.5Ti",
		"terminals.addresses={[2001:db8::1]:65535,t.example.com.:1,10.0.0.1:443}",
		"outgoingProxy.url=socks5://ada:p@ss@[::1]/",
		"resources.limits.cpu=0.5,resources.limits.memory=1073741824,resources.requests.cpu=null", "resources=null",
		"imagePullSecrets[0].name=registry", "image=Registry.example.com:5000/parley:RC1@sha256:0a",
	} {
		w.run(render + "--set '" + good + "'")
	}
}
