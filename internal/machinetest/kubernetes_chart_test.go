//go:build nightly && linux

package machinetest

import (
	"strings"
	"testing"

	"parley/internal/tier"
)

const render = "helm template parley parley-chat-*.tgz --set host=chat.example.com,image=localhost/parley-chat:test "

// allValues turns on what one node cannot show.
const allValues = `--set replicas=5,clientSecret=client,storage.className=fast,ingress.className=public,nodeSelector.disk=ssd \
	--set 'terminals.addresses={a:2056,b:2056,c:2056,d:2056,e:443},imagePullSecrets={registry},tolerations[0].operator=Exists' \
	--set 'ingress.allowFrom[0].podSelector.matchLabels.app=proxy,ingress.trustedRanges={10.1.0.0/16},extraArgs={--log=json}'`

// The rendered chart is the same each time, and has what a single node cannot show.
func TestRenderedChart(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	w.run("helm lint --strict parley-chat-*.tgz -f values.yaml")
	rendered := w.run(render + allValues)
	if w.run(render+allValues) != rendered {
		t.Error("a second helm template differs")
	}
	const servers = `matchLabels: app.kubernetes.io/name: parley-chat app.kubernetes.io/instance: "parley"`
	check(t, contains(strings.Join(strings.Fields(rendered), " "),
		"replicas: 5", ",parley-4.parley-servers.default.svc:2056 - --advertise",
		"podAntiAffinity: requiredDuringSchedulingIgnoredDuringExecution: - topologyKey: kubernetes.io/hostname labelSelector: "+servers,
		"maxUnavailable: 1 selector: "+servers,
		"podSelector: "+servers+` policyTypes: [Ingress] ingress: - ports: [{port: 2058}] `+
			`from: [{"podSelector":{"matchLabels":{"app":"proxy"}}}]`,
		`"--web-proxy=10.1.0.0/16"`, "--client-secret-file=/run/client/secret", "mountPath: /run/client,",
		"type: LoadBalancer", "pod-name: parley-4 ports: - name: parley port: 443", "parley-4.parley-servers.default.svc:2056=e:443"))
	w.run(render, "helm.sh/hook: pre-rollback,pre-upgrade", "--may-be-new=true")
}

// A wrong value gets an error that names it.
func TestChartRefusesWrongValues(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	for value, want := range map[string]string{
		"replicas=2":                    "1, 3, 5",
		"replicaCount=3":                "replicaCount",
		"host=":                         "set host to",
		"host=https://chat.example.com": "host",
		"image=":                        "set image to",
		"storage.size=20":               "size",
		"ingress.trustedRanges={all}":   "trustedRanges",
		"terminals.type=Ingress":        "NodePort",
		"terminals.addresses={a,b,c}":   "addresses",
		"terminals.addresses={a:2056}":  "has 1 of 3 addresses",
		"extraArgs={--data=/tmp}":       "for the chart to decide",
	} {
		w.refuses(render+"--set '"+value+"'", want)
	}
}
