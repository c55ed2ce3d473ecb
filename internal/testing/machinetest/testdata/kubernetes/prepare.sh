#!/usr/bin/env bash
# Writes the keys and configuration of a control plane into the current directory, and the files of its node.
# $1 is Parley's image. Without it there is no node. The image "pause" holds a pod's namespaces.
set -euo pipefail

# One certificate serves the API server, the Ingress and a bucket.
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem -subj /CN=test \
	-addext subjectAltName=IP:10.0.0.9,DNS:proxy.example.test,DNS:bucket.example.test
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv

cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://10.0.0.9:6443", certificate-authority-data: "$(base64 -w0 cert.pem)"}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin, namespace: team}}]
current-context: test
END
chmod 600 kubeconfig

cat >Corefile <<END
. {
	bind 10.0.0.9
	kubernetes cluster.local {
		kubeconfig $PWD/kubeconfig
		ttl 30
	}
	cache 30
}
END

[ $# -gt 0 ] || exit 0

cat >objects.yaml <<END
apiVersion: v1
kind: Namespace
metadata: {name: team, labels: {pod-security.kubernetes.io/enforce: restricted}}
END
for n in {1..7}; do
	cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: "$n"}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /srv/volumes/$n}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
done >>objects.yaml

ln -s "$(command -v kubelet)" .

# The kubelet would pull the tag "latest".
mkdir image
tar -xf "$1" -C image
sed -i s/:latest/:test/ image/manifest.json
tar -cf parley.tar -C image .

echo 'int pause(void); int main(void) { for (;;) pause(); }' | cc -static -s -o pause -x c -
tar -cf layer pause
cat >config.json <<END
{"os": "linux", "architecture": "amd64", "config": {"Entrypoint": ["/pause"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer | cut -c-64)"]}}
END
echo '[{"Config": "config.json", "RepoTags": ["localhost/pause:test"], "Layers": ["layer"]}]' >manifest.json
tar -cf pause.tar manifest.json config.json layer
