{{/* The template of the servers' pods, before podPatch. */}}
{{- define "parley.serverPod" -}}
{{- $secrets := dict "founding" .Values.foundingSecret "client" .Values.clientSecret "bucket" .Values.bucketSecret
  "mail" .Values.mailSecret }}
{{- $ca := .Values.companyCA | default dict }}
{{- $labels := include "parley.labels" . | fromYaml }}
{{- $servers := dict "matchLabels" $labels | toJson -}}
metadata:
  labels: {{ mergeOverwrite dict (.Values.commonLabels | default dict) $labels | toJson }}
  annotations:
    kubectl.kubernetes.io/default-container: parleyd
spec:
  {{- include "parley.pod" . | nindent 2 }}
  # Zones are only preferred. A hard rule would leave pods without a node where nodes have no zone, or where two volumes share one.
  # Both preferences are needed. The first alone puts three of five pods into an idle zone, the second takes nodes without a zone.
  topologySpreadConstraints:
    - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{ $servers }}}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - {weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {{ $servers }}}}
      {{- if .Values.onePodPerNode }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {{ $servers }}}
      {{- else }}
        - {weight: 50, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {{ $servers }}}}
      {{- end }}
  containers:
    - name: parleyd
      {{- include "parley.container" . | nindent 6 }}
      resources: {{ .Values.resources | default dict | toJson }}
      args:
        - found
        - --team
        - --data=$(PARLEYD_DATA)
        - --founders={{ include "parley.addresses" (list . (until (int .Values.replicas))) }}
        - --advertise=$(POD){{ include "parley.suffix" . }}
        - --listen=:2056
        - --metrics=:2057
        - --web=:2058
        - {{ print "--web-url=https://" .Values.host | quote }}
        - {{ include "parley.trustedRanges" .Values | print "--web-proxy=" | quote }}
        - --hold-file=/run/pod/hold
        {{- if $secrets.founding }}
        - --secret-file=/run/founding/secret
        {{- end }}
        {{- if $secrets.client }}
        - --client-secret-file=/run/client/secret
        {{- end }}
        {{- if $secrets.mail }}
        - --mail-password-file=/run/mail/password
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ quote . }}
        {{- end }}
      env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: PARLEYD_POD
          value: {{ .Release.Namespace }}/$(POD)
        - name: PARLEYD_RELEASE
          value: {{ quote .Release.Name }}
        # The top of the volume belongs to root. The server can keep only a folder of its own private.
        - name: PARLEYD_DATA
          value: /var/lib/parley/server
        {{- with include "parley.publicAddresses" . }}
        - name: PARLEYD_PUBLIC_ADDRESSES
          value: {{ quote . }}
        {{- end }}
        {{- if $secrets.bucket }}
        - name: AWS_SHARED_CREDENTIALS_FILE
          value: /run/bucket/credentials
        {{- end }}
        {{- with (.Values.outgoingProxy).url }}
        - name: HTTPS_PROXY
          value: {{ quote . }}
        {{- end }}
        # podPatch may give a proxy too.
        - name: NO_PROXY
          value: {{ (.Values.outgoingProxy).except | default list | concat (list ".svc" ".cluster.local") | join "," | quote }}
        {{- if or $ca.configMap $ca.secret }}
        # Go reads this folder as well as the image's file of public roots, which push services need.
        - name: SSL_CERT_DIR
          value: /run/company-ca
        {{- end }}
      ports:
        - {name: parley, containerPort: 2056}
        - {name: metrics, containerPort: 2057}
        - {name: http, containerPort: 2058}
      # The server votes, has all that was acknowledged, and the others have found its new address. Only then may the next one stop.
      readinessProbe:
        httpGet: {port: http, path: "/readyz?reachable"}
        periodSeconds: 5
        timeoutSeconds: 4
        failureThreshold: 2
      # This needs no majority. It passes while the server reads its store, is held, or waits for its disk or the other founders.
      livenessProbe:
        httpGet: {port: metrics, path: /healthz}
        periodSeconds: 20
        timeoutSeconds: 10
        failureThreshold: 6
      volumeMounts:
        - {name: data, mountPath: /var/lib/parley}
        - {name: tmp, mountPath: /tmp}
        - {name: pod, mountPath: /run/pod, readOnly: true}
        {{- range $use, $name := $secrets }}
        {{- if $name }}
        - {name: {{ $use }}, mountPath: /run/{{ $use }}, readOnly: true}
        {{- end }}
        {{- end }}
        {{- if or $ca.configMap $ca.secret }}
        - {name: company-ca, mountPath: /run/company-ca, readOnly: true}
        {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    # The kubelet rewrites this file when the pod's annotation changes, so one pod can be held without a rollout.
    - name: pod
      downwardAPI:
        items: [{path: hold, fieldRef: {fieldPath: "metadata.annotations['parley/hold']"}}]
    {{- range $use, $name := $secrets }}
    {{- if $name }}
    - name: {{ $use }}
      secret:
        secretName: {{ quote $name }}
        defaultMode: 288 # 0440
        optional: {{ eq $use "founding" }}
    {{- end }}
    {{- end }}
    {{- if or $ca.configMap $ca.secret }}
    - name: company-ca
      {{- if $ca.configMap }}
      configMap:
        name: {{ quote $ca.configMap }}
      {{- else }}
      secret:
        secretName: {{ quote $ca.secret }}
      {{- end }}
        {{- with $ca.key }}
        items: [{key: {{ quote . }}, path: roots.pem}]
        {{- end }}
    {{- end }}
{{- end }}
