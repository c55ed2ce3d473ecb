{{/* The keys of the values, by their section. */}}
{{- define "parley.keys" -}}
"": [enabled, host, image, imagePullSecrets, replicas, onePodPerNode, insist, foundingSecret, clientSecret,
  bucketSecret, mailSecret, outgoingProxy, companyCA, storage, service, ingress, terminals, extraArgs, resources, nodeSelector, tolerations,
  podPatch, jobPatch, podMonitor, commonLabels, commonAnnotations, fullnameOverride, global]
outgoingProxy: [url, except]
companyCA: [configMap, secret, key]
storage: [size, className]
service: [type, annotations, headlessAnnotations]
ingress: [enabled, className, tlsSecret, annotations, trustedRanges, allowFrom]
terminals: [addresses, type, annotations]
resources: [requests, limits]
podMonitor: [enabled, labels, interval]
{{- end }}

{{/* This chart's values, each with the names that other charts have for it. */}}
{{- define "parley.synonyms" -}}
replicas: [replicaCount]
host: [hostname, domain, ingress.host, ingress.hosts, ingress.hostname]
storage: [persistence]
storage.className: [storageClass, storageClassName, storage.storageClass, storage.storageClassName]
ingress.className: [ingress.ingressClassName]
ingress.tlsSecret: [ingress.tls, ingress.secretName]
ingress.allowFrom: [networkPolicy]
service.annotations: [serviceAnnotations]
outgoingProxy: [proxy, httpProxy, httpsProxy, noProxy]
companyCA: [ca, caBundle, caCerts, customCA, extraCerts]
podMonitor: [serviceMonitor, metrics, monitoring, prometheus]
extraArgs: [args, extraFlags]
commonLabels: [labels, extraLabels, additionalLabels]
commonAnnotations: [annotations]
fullnameOverride: [nameOverride]
podPatch: [podTemplate, patch]
podPatch.metadata.annotations: [podAnnotations]
podPatch.metadata.labels: [podLabels]
podPatch.spec.affinity: [affinity]
podPatch.spec.topologySpreadConstraints: [topologySpreadConstraints]
podPatch.spec.priorityClassName: [priorityClassName]
podPatch.spec.securityContext: [podSecurityContext, securityContext, openshift]
podPatch.spec.serviceAccountName: [serviceAccount, serviceAccountName]
podPatch.spec.volumes: [volumes, extraVolumes]
podPatch.spec.initContainers: [initContainers, extraInitContainers]
podPatch.spec.containers: [sidecars, extraContainers]
env of the container parleyd in podPatch.spec.containers: [env, extraEnv, extraEnvs, extraEnvVars]
envFrom of the container parleyd in podPatch.spec.containers: [envFrom, extraEnvFrom]
volumeMounts of the container parleyd in podPatch.spec.containers: [volumeMounts, extraVolumeMounts]
securityContext of the container parleyd in podPatch.spec.containers: [containerSecurityContext]
imagePullPolicy of the container parleyd in podPatch.spec.containers: [imagePullPolicy, pullPolicy]
the container parleyd in podPatch.spec.containers: [livenessProbe, readinessProbe, startupProbe, lifecycle]
{{- end }}

{{/* Refuses all values that the chart does not have, and says what to write instead. */}}
{{- define "parley.checkKeys" }}
  {{- $synonyms := include "parley.synonyms" . | fromYaml }}
  {{- $problems := list }}
  {{- range $section, $known := include "parley.keys" . | fromYaml }}
    {{- range $key, $value := ternary $.Values (get $.Values $section | default dict) (empty $section) }}
      {{- /* helm upgrade --reuse-values brings along the empty default of a value that has been removed. */}}
      {{- $isLeftover := and (eq $key "imageVersion") (empty $value) }}
      {{- if not (or (has $key $known) $isLeftover) }}
        {{- $path := print $section "." $key | trimPrefix "." }}
        {{- $advice := "helm show values lists all, and podPatch sets any field of the pods" }}
        {{- if $section }}{{ $advice = printf "%s has %s" $section (join ", " $known) }}{{ end }}
        {{- range $ours, $theirs := $synonyms }}{{ if has $path $theirs }}{{ $advice = print "use " $ours }}{{ end }}{{ end }}
        {{- range $known }}{{ if eq (lower .) (lower $key) }}{{ $advice = print "write " . }}{{ end }}{{ end }}
        {{- $problems = append $problems (printf "the chart has no value %s: %s" $path $advice) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- with $problems }}{{ fail (join "\n" .) }}{{ end }}
{{- end }}
