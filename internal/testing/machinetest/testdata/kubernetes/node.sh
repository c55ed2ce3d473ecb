#!/usr/bin/env bash
# Makes a machine without systemd a node. The control plane and DNS are at 10.0.0.9, and $1 is the URL of the test's files.
set -euo pipefail
cd /run
curl --fail --silent --show-error --remote-name-all "$1"/{kubelet,kubeconfig,pause.tar,parley.tar}
chmod +x kubelet
mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
mount --make-rshared /
modprobe --all overlay bridge veth
mkdir -p /etc/cni/net.d /etc/containerd /srv/volumes/{1..7}
rm -f /etc/cni/net.d/* # Podman's

cat >/etc/cni/net.d/pods.conflist <<'END'
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}
END

# crun starts much faster than runc.
cat >/etc/containerd/config.toml <<'END'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:test"
disable_apparmor = true
stats_collect_period = 3600
cni.bin_dir = "/usr/lib/cni"
containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", options = {BinaryName = "/usr/bin/crun"}}
END

# The intervals and limits are for an emulated processor.
cat >kubelet.yaml <<'END'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.0.0.9]
clusterDomain: cluster.local
resolvConf: ""
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
runtimeRequestTimeout: 10m
END

export GOGC=400
setsid containerd --log-level warn >containerd.log 2>&1 </dev/null &
until [ -S containerd/containerd.sock ]; do sleep 1; done
for image in *.tar; do ctr --namespace k8s.io images import "$image"; done
setsid ./kubelet --kubeconfig kubeconfig --config kubelet.yaml --hostname-override node --node-ip 10.0.0.1 \
	--housekeeping-interval 1m >kubelet.log 2>&1 </dev/null &
