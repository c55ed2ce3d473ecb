//go:build nightly && linux

package machinetest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// The tests in this file have a real control plane, and nodes that are only objects. Pods are scheduled there, and
// never start or end.

// The chart does what the manual says on many nodes.
func TestChartOnControlPlane(t *testing.T) {
	tier.Nightly(t, "kubernetes")
	w := newWorkplace(t)
	w.run("./prepare.sh")
	w.startControlPlane()
	w.run(`kubectl create -f - <<<'{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "disks"},
		"provisioner": "example.test/disks", "allowVolumeExpansion": true}'`)

	// A node's name begins with its zone, or with u if it has none. Those with a star are nearly full,
	// and lack the image.
	for _, c := range []struct{ name, nodes, values, want string }{
		{"three-zones", "a1 a2 a3 b1 b2 c1", "", "abc"},
		{"one-busy-zone", "a1 a2 b1 b2 c1* c2*", "", "abc"},
		{"two-busy-zones", "a1 a2 a3 b1* c1*", "", "abc"},
		{"five-pods", "a1 a2 a3 a4 b1* b2* c1* c2*", "--set replicas=5", "aabbc aabcc abbcc"},
		{"two-zones", "a1 a2 a3 b1* b2*", "", "aab abb"},
		{"one-zone", "a1 a2 a3", "", "aaa"},
		{"no-zones", "u1 u2 u3", "", "uuu"},
		{"some-without-zone", "a1 u1 u2", "", "auu"},
		{"idle-without-zone", "a1* b1* c1* u1 u2 u3", "", "abc"},
		{"shared-nodes", "a1 b1* c1*", "--set onePodPerNode=false", "abc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := newNodes(workplace{t, w.dir}, c.name, c.nodes)
			n.addVolumes("", "", "", "", "")
			n.run(n.helm("install") + c.values)
			if got := n.awaitZones(len(strings.Fields(c.want)[0])); !slices.Contains(strings.Fields(c.want), got) {
				t.Errorf("the pods are in the zones %s, want one of %s", got, c.want)
			}
		})
	}
	for name, try := range map[string]func(nodes){
		"demanded-zones": nodes.demandZones, "from-0-8": nodes.upgradeOldChart, "dead-node": nodes.loseNode,
		"enlarge":          nodes.enlarge,
		"refused-rollback": nodes.upgradeAfterRefusedRollback,
	} {
		t.Run(name, func(t *testing.T) { try(newNodes(workplace{t, w.dir}, name, "a1 a2 a3 b1")) })
	}
}

// nodes is a namespace with nodes of its own. It is the current one of kubectl and helm.
type nodes struct {
	workplace
	namespace string
	manual    page
}

func newNodes(w workplace, namespace, names string) nodes {
	n := nodes{w, namespace, manual(w.t, "operating/kubernetes.md")}
	n.run(fmt.Sprintf(`kubectl create namespace %s; kubectl config set-context --current --namespace %[1]s
		kubectl wait --for=create serviceaccount/default --timeout=5m`, namespace))
	n.addNodes(names)
	return n
}

func (n nodes) create(objects []string) {
	n.t.Helper()
	n.run("kubectl create -f - <<'END'\n" + strings.Join(objects, "\n---\n") + "\nEND")
}

func (n nodes) addNodes(names string) {
	var objects []string
	for name := range strings.FieldsSeq(names) {
		name, busy := strings.CutSuffix(name, "*")
		name += "." + n.namespace
		zone := ", topology.kubernetes.io/zone: " + name[:1]
		if name[0] == 'u' {
			zone = ""
		}
		images := `{names: ["localhost/parley-chat:test"], sizeBytes: 50000000}`
		if busy {
			images = ""
			objects = append(objects, fmt.Sprintf(`kind: Pod
apiVersion: v1
metadata: {name: load-%s}
spec: {nodeName: %[1]s, containers: [{name: load, image: load, resources: {requests: {cpu: 15800m, memory: 30Gi}}}]}`, name))
		}
		objects = slices.Insert(objects, 0, fmt.Sprintf(`kind: Node
apiVersion: v1
metadata: {name: %s, labels: {kubernetes.io/hostname: %[1]s, for: %s%s}}
status: {capacity: {cpu: 16, memory: 64Gi, pods: 100}, conditions: [{type: Ready, status: "True"}], images: [%s]}`,
			name, n.namespace, zone, images))
	}
	n.create(objects)
	// a new node is not ready
	n.await(`taints=$(kubectl get nodes -o jsonpath='{.items[*].spec.taints}'); [ -z "$taints" ]`)
}

// addVolumes makes a volume for each pod, in a zone. With "" it can be anywhere.
func (n nodes) addVolumes(zones ...string) {
	var objects []string
	for pod, zone := range zones {
		if zone != "" {
			zone = fmt.Sprintf(`nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [
    {key: topology.kubernetes.io/zone, operator: In, values: [%s]}]}]}}`, zone)
		}
		objects = append(objects, fmt.Sprintf(`kind: PersistentVolume
apiVersion: v1
metadata: {generateName: disk-}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: disks
  hostPath: {path: /none}
  claimRef: {namespace: %s, name: data-parley-%d}
  %s`, n.namespace, pod, zone))
	}
	n.create(objects)
}

// helm begins a command with today's chart. No hook could run.
func (n nodes) helm(verb string) string {
	return "helm " + verb +
		" parley parley-chat-*.tgz --no-hooks --set host=chat.example.com,image=localhost/parley-chat:test" +
		",storage.className=disks,nodeSelector.for=" + n.namespace + " " + trustIngress
}

const serverPods = "kubectl get pods -l app.kubernetes.io/name=parley-chat "

// awaitZones waits until so many pods have a node, and returns their zones in the order of the alphabet.
func (n nodes) awaitZones(pods int) string {
	n.t.Helper()
	return n.await(fmt.Sprintf(`zones=$(%s -o jsonpath='{.items[*].spec.nodeName}' | xargs -rn1 | cut -c1 | sort | tr -d '\n')
		printf %%s "$zones"; [ ${#zones} = %d ]`, serverPods, pods))
}

func (n nodes) wantZones(want string) {
	n.t.Helper()
	if got := n.awaitZones(len(want)); got != want {
		n.t.Fatalf("the pods are in the zones %s, want %s", got, want)
	}
}

// demandZones leaves a pod waiting until there is a third zone.
func (n nodes) demandZones() {
	n.addVolumes("", "", "")
	n.run(n.helm("install") + "-f " + n.example("DoNotSchedule"))
	n.wantZones("ab")
	n.await(serverPods+"-o jsonpath={..conditions}", "didn't match pod topology spread constraints")
	n.addNodes("c1")
	n.wantZones("abc")
}

// upgradeOldChart begins with two volumes in one zone, and with the values that the 0.8 chart stores.
func (n nodes) upgradeOldChart() {
	const release08 = "729201e7f"
	old := filepath.Join(n.t.TempDir(), "chart.tar.gz")
	host(n.t, "git", "-C", repository, "archive", "--prefix=parley-chat/", "-o", old, release08+":tools/package/chart")
	n.addVolumes("a", "a", "b")
	n.run(strings.NewReplacer("parley-chat-*.tgz", old, trustIngress, "").Replace(n.helm("install")))
	n.wantZones("aab")
	n.addNodes("c1")

	n.run("helm upgrade parley parley-chat-*.tgz --no-hooks --reuse-values " + trustIngress)
	n.await(`kubectl get statefulset parley -o jsonpath='{.status.observedGeneration}'`, "2")
	n.run("kubectl delete pods --all --force --wait=false")
	n.wantZones("aab")
	n.run(serverPods+"-o yaml", "ScheduleAnyway")
}

// loseNode follows the manual while no kubelet confirms that the pod has ended.
func (n nodes) loseNode() {
	n.addVolumes("", "", "")
	n.run(n.helm("install"))
	n.wantZones("aab")
	const volumeOfPod0 = "kubectl get pvc data-parley-0 -o jsonpath={.spec.volumeName}"
	lost := n.run(volumeOfPod0)
	n.run(n.manual.command("kubectl delete pvc"))
	n.addVolumes("")
	n.awaitZones(3)
	if n.run(volumeOfPod0) == lost {
		n.t.Errorf("the pod still has the volume %s", lost)
	}

	node := n.run("kubectl get pod parley-1 -o jsonpath={.spec.nodeName}")
	n.run(`kubectl patch node ` + node +
		` --subresource=status -p '{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}'`)
	n.run(strings.Replace(n.manual.command("out-of-service"), "NODE", node, 1))
	n.await(`node=$(kubectl get pod parley-1 -o jsonpath={.spec.nodeName}); [[ $node && $node != ` + node + ` ]]`)
	n.run("kubectl delete node " + node)
}

// upgradeAfterRefusedRollback has the hook fail by Helm's timeout, because no job runs here.
func (n nodes) upgradeAfterRefusedRollback() {
	n.run(n.helm("install"))
	n.run(n.helm("upgrade"))
	n.refuses("helm rollback parley 1 --timeout 1s", "remove-servers-first")
	n.run(n.manual.command("pending-rollback"))
	n.run(n.helm("upgrade"))
}

func (n nodes) enlarge() {
	n.addVolumes("", "", "")
	n.run(n.helm("install"))
	n.awaitZones(3)
	const identities = serverPods + `-o jsonpath='{range .items[*]}{.metadata.uid} {.metadata.deletionTimestamp}{end}'`
	before := n.run(identities)
	n.run(n.helm("upgrade") + "--set storage.size=20480Mi")
	n.refuses(n.helm("upgrade")+"--set storage.size=50Gi", "from 20Gi to 50Gi", "#enlarging-the-volumes")
	n.refuses(n.helm("upgrade")+"--set storage.className=fast", `cannot change storage.className from "disks"`)

	n.run(n.manual.command("kubectl patch pvc"))
	n.run(n.manual.command("--cascade=orphan"))
	n.run(n.helm("upgrade") + "--set storage.size=50Gi")
	n.await(`kubectl get statefulset parley -o jsonpath='{.status.updatedReplicas} {..requests.storage}'`, "3 50Gi")
	n.run(`kubectl get pvc -o jsonpath='{..requests.storage}'`, "50Gi 50Gi 50Gi")
	if after := n.run(identities); after != before {
		n.t.Errorf("the pods were %s, and are %s", before, after)
	}
}
