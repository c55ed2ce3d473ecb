# docs/operating/kubernetes.md says how to install and run this chart.

# With false the chart makes nothing. A parent chart can name this as the condition of its dependency.
enabled: true

# Required: the name that people open, such as chat.example.com.
host: ""

# Required: Parley's image in your registry, with its tag or digest. Use the version that this chart has.
image: ""
# Names of Secrets.
imagePullSecrets: []

# 1, 3 or 5. To change it later, follow the manual.
replicas: 3

# Two servers on one node fail together. Turn this off only to try Parley.
onePodPerNode: true

# Upgrade although stopping a pod may cost the majority. Give it for one upgrade only, with --set.
insist: false

# The Secret whose key "secret" founds the cluster. With "" none is founded, as for a restore.
foundingSecret: parley-founding
# The Secret whose key "secret" is the client secret of company sign-in.
clientSecret: ""
# The Secret whose key "credentials" is the file with a bucket's key.
bucketSecret: ""
# The Secret whose key "password" is the password for the SMTP relay.
mailSecret: ""

# For requests to push services, buckets and the provider of company sign-in. Servers reach each other directly.
outgoingProxy:
  # Such as http://proxy.example.com:3128.
  url: ""
  # Hosts, domains and networks that are reached directly, as in NO_PROXY. The names of Services always are.
  except: []

# Root certificates in PEM, from a ConfigMap or a Secret. Servers trust them as well as the public ones.
companyCA:
  configMap: ""
  secret: ""
  # With "" all keys are read.
  key: ""

# Each server's volume. To enlarge it later, follow the manual.
storage:
  size: 20Gi
  className: ""

# The Service of the page.
service:
  # ClusterIP, NodePort or LoadBalancer. It serves clear text, so something in front of it must add TLS.
  type: ClusterIP
  annotations: {}
  # For the Service that gives the pods their names.
  headlessAnnotations: {}

ingress:
  # Without it, lead HTTPS to port 80 of the Service that has the release's name.
  enabled: true
  className: ""
  # The Secret with the certificate for the host. With "" the controller takes its default one.
  tlsSecret: ""
  annotations: {}
  # Required: trustedRanges, allowFrom or both.
  # The networks of the ingress controller's pods, such as 10.244.0.0/16. Servers trust X-Forwarded-For from them.
  trustedRanges: []
  # Peers of a NetworkPolicy. If there are any, only they reach the web app's port, and trustedRanges defaults to all
  # private networks. The cluster's network plugin must enforce NetworkPolicies.
  allowFrom: []

# Terminals and Go programs outside Kubernetes need an address for each server.
terminals:
  # HOST:PORT for pod 0, pod 1, and so on. Each pod gets a Service with that port.
  addresses: []
  # LoadBalancer, NodePort, or ClusterIP behind a TCP proxy of your own.
  type: LoadBalancer
  annotations: {}

# More flags of parleyd serve, such as --backups=URL. Servers remember that one until they get --backups=default.
extraArgs: []

resources:
  requests:
    cpu: 100m
    memory: 256Mi
nodeSelector: {}
tolerations: []

# Changes the template of the servers' pods, as kubectl patch would. It has metadata and spec, and the server's container is parleyd.
podPatch: {}
# The same for the jobs that run before an upgrade, whose container is check. It applies after what they take from podPatch.
jobPatch: {}

# For the Prometheus Operator.
podMonitor:
  enabled: false
  # The labels by which your Prometheus selects it.
  labels: {}
  interval: 15s

# For all objects and pods, but not the volumes.
commonLabels: {}
# For all objects, but not the pods and volumes.
commonAnnotations: {}

# Takes the place of the release's name in the names of all objects. Never change it later: the new pods would have empty volumes.
fullnameOverride: ""
