{{/*
helm upgrade --reuse-values keeps the defaults of the chart that was installed, so a value that was added later may be missing.
Read such values as (.Values.section).key.
*/}}

{{- define "parley.enabled" -}}
{{- if ne (toString .Values.enabled) "false" }}true{{ end }}
{{- end }}

{{/* All private networks, in which the cluster's pods have their addresses. */}}
{{- define "parley.privateRanges" -}}
10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7
{{- end }}

{{/* The value of --web-proxy. It takes the values. Any private address can be trusted if only allowFrom reaches the port. */}}
{{- define "parley.trustedRanges" -}}
{{ .ingress.trustedRanges | default list | join "," | default (include "parley.privateRanges" .) }}
{{- end }}

{{/* How the names of all objects begin. */}}
{{- define "parley.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The labels of the servers' pods, and of all that belongs to them. They never change. */}}
{{- define "parley.labels" -}}
app.kubernetes.io/name: parley-chat
app.kubernetes.io/instance: {{ include "parley.name" . | quote }}
{{- end }}

{{/* The metadata of an object. It takes root, and may take labels, annotations, and a suffix for the name. */}}
{{- define "parley.metadata" }}
  {{- $labels := mergeOverwrite dict (.root.Values.commonLabels | default dict) (.labels | default dict) }}
  name: {{ print (include "parley.name" .root) (.suffix | default "") | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "parley.labels" .root | fromYaml | mergeOverwrite $labels | toYaml | nindent 4 }}
  {{- with mergeOverwrite dict (.root.Values.commonAnnotations | default dict) (.annotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* What follows a pod's name in the address that its server advertises. */}}
{{- define "parley.suffix" -}}
.{{ include "parley.name" . }}-servers.{{ .Release.Namespace }}.svc:2056
{{- end }}

{{/* The advertised addresses of some pods, with commas. It takes the root, and a list of their numbers. */}}
{{- define "parley.addresses" -}}
{{- $root := first . -}}
{{- range $i, $pod := last . }}
{{- if $i }},{{ end }}{{ include "parley.name" $root }}-{{ $pod }}{{ include "parley.suffix" $root }}
{{- end }}
{{- end }}

{{- define "parley.publicAddresses" -}}
{{- range $pod, $public := .Values.terminals.addresses }}
{{- if $pod }},{{ end }}{{ include "parley.addresses" (list $ (list $pod)) }}={{ $public }}
{{- end }}
{{- end }}

{{/* The volumes of pods beyond replicas. helm template sees none. */}}
{{- define "parley.volumesBeyond" -}}
{{- range untilStep (int .Values.replicas) 5 1 }}
{{- $name := printf "data-%s-%d" (include "parley.name" $) . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $name | dig "spec" "volumeName" "" }} {{ $name }}{{ end }}
{{- end }}
{{- end }}

{{/* An item of imagePullSecrets is a name, or {name: NAME} as in a pod. */}}
{{- define "parley.secretName" -}}
{{ if kindIs "map" . }}{{ .name | required "an item of imagePullSecrets has no name" }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* What every pod has. With parley.container it meets the security standard "restricted". */}}
{{- define "parley.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ include "parley.secretName" . | quote }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "parley.container" -}}
image: {{ quote .Values.image }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
