{{/* The schema checks only types. All else is checked here, because the schema's refusals would be regular expressions. */}}
{{- define "parley.checkValues" }}
  {{- include "parley.checkKeys" . }}
  {{- $v := .Values }}
  {{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" (include "parley.name" .)) }}
    {{- $what := ternary "the release's name" "fullnameOverride" (empty $v.fullnameOverride) }}
    {{- fail (printf "%s must begin with a letter, and have at most 40 letters, digits and dashes" $what) }}
  {{- end }}

  {{- if not $v.host }}
    {{- fail "set host to the name that people open, such as chat.example.com" }}
  {{- else if not (include "parley.isHost" $v.host) }}
    {{- fail (printf "host is %q: write only a name in lower case, such as chat.example.com" $v.host) }}
  {{- else if and $v.ingress.enabled (include "parley.isIPv4" $v.host) }}
    {{- fail (printf "host is %s, but an Ingress needs a name, such as chat.example.com" $v.host) }}
  {{- end }}
  {{- if not (and (kindIs "string" $v.image) $v.image) }}
    {{- fail "set image to Parley's image in your registry, with its tag, such as registry.example.com/parley-chat:VERSION" }}
  {{- else if regexMatch `\s|://|[:/@]$|:[^/@]*:[^/]*$|(^|/)[^/:@]*[A-Z][^/]*$` $v.image }}
    {{- fail (printf "image is %q: write it as in registry.example.com/parley-chat:VERSION" $v.image) }}
  {{- end }}

  {{- $ca := $v.companyCA | default dict }}
  {{- $names := dict "foundingSecret" $v.foundingSecret "clientSecret" $v.clientSecret "bucketSecret" $v.bucketSecret
    "mailSecret" $v.mailSecret
    "storage.className" $v.storage.className "ingress.className" $v.ingress.className "ingress.tlsSecret" $v.ingress.tlsSecret
    "companyCA.configMap" $ca.configMap "companyCA.secret" $ca.secret }}
  {{- range $i, $item := $v.imagePullSecrets }}
    {{- $_ := set $names (printf "imagePullSecrets[%d]" $i) (include "parley.secretName" $item) }}
  {{- end }}
  {{- range $path, $name := $names }}
    {{- /* The message leaves out the value, which may be the secret itself. */}}
    {{- if and $name (not (include "parley.isName" $name)) }}
      {{- fail (printf "%s must name an object in Kubernetes: lower-case letters and digits, with dashes or dots between" $path) }}
    {{- end }}
  {{- end }}
  {{- if and $ca.configMap $ca.secret }}
    {{- fail "companyCA has both a configMap and a secret: put all root certificates into one of them" }}
  {{- else if and $ca.key (not (or $ca.configMap $ca.secret)) }}
    {{- fail "companyCA has a key, so it also needs a configMap or a secret" }}
  {{- else if and $ca.key (not (regexMatch `^[-.\w]+$` $ca.key)) }}
    {{- fail "companyCA.key must be the name of a key, such as ca.crt" }}
  {{- end }}

  {{- if not (regexMatch `^[1-9][0-9]*(\.[0-9]+)?[MGT]i?$` (toString $v.storage.size)) }}
    {{- fail (printf "storage.size is %v: write a number and the unit Mi, Gi or Ti, such as 20Gi" $v.storage.size) }}
  {{- end }}
  {{- include "parley.checkResources" (list "resources" $v.resources) }}
  {{- include "parley.checkNetwork" $v }}

  {{- range $v.extraArgs }}
    {{- if not (regexMatch "^--[a-z-]+(=.*)?$" .) }}
      {{- fail (printf "extraArgs has %q: write each flag as one item, such as --log=json" .) }}
    {{- else if regexMatch "^--(data|founders|advertise|listen|metrics|web|web-url|domain|secret-file|hold-file|help)(=|$)" . }}
      {{- fail (printf "extraArgs has %s, which is for the chart to decide" .) }}
    {{- end }}
  {{- end }}
  {{- range $key, $_ := include "parley.labels" . | fromYaml }}
    {{- if hasKey ($v.commonLabels | default dict) $key }}
      {{- fail (printf "commonLabels has %s, which is for the chart to decide" $key) }}
    {{- end }}
  {{- end }}
  {{- range $key, $value := $v.commonLabels }}
    {{- if not (regexMatch `^([[:alnum:]]([-.\w]{0,61}[[:alnum:]])?)?$` (toString $value)) }}
      {{- fail (printf "commonLabels.%s is %q: a label has at most 63 letters, digits, dashes and dots" $key (toString $value)) }}
    {{- end }}
  {{- end }}
  {{- with ($v.podMonitor).interval }}
    {{- if not (and (regexMatch "^([0-9]+h)?([0-9]+m)?([0-9]+s)?$" (toString .)) (regexMatch "[1-9]" (toString .))) }}
      {{- fail (printf "podMonitor.interval is %v: write a time with its unit, such as 15s or 1m" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* It takes the values. */}}
{{- define "parley.checkNetwork" }}
  {{- range .ingress.trustedRanges }}
    {{- if not (include "parley.isNetwork" .) }}
      {{- fail (printf "ingress.trustedRanges has %q, which is no IP address or network, such as 10.244.0.0/16" .) }}
    {{- end }}
  {{- end }}

  {{- /* helm upgrade --reuse-values brings along the ranges that were once the default, which nobody chose. */}}
  {{- if and (eq (include "parley.trustedRanges" .) (include "parley.privateRanges" .)) (not .ingress.allowFrom) }}
    {{- fail (print "set ingress.trustedRanges to the network of the ingress controller's pods, such as 10.244.0.0/16, "
      "or ingress.allowFrom to a NetworkPolicy peer that selects them. Otherwise any pod could forge a client's address") }}
  {{- end }}

  {{- $ports := list }}
  {{- range .terminals.addresses }}
    {{- with include "parley.addressProblem" . }}{{ fail (print "terminals.addresses: " .) }}{{ end }}
    {{- $ports = append $ports (splitList ":" . | last) }}
  {{- end }}
  {{- if and $ports (lt (len $ports) (int .replicas)) }}
    {{- fail (printf "terminals.addresses has %d of %v addresses: each server needs its own" (len $ports) .replicas) }}
  {{- else if and (eq .terminals.type "NodePort") (ne (len $ports) (len (uniq $ports))) }}
    {{- fail "terminals.addresses has a port twice: with the type NodePort each server needs its own, such as 30560 to 30562" }}
  {{- end }}

  {{- with (.outgoingProxy).url }}
    {{- /* No message shows the part before the @, which may have a password. */}}
    {{- if not (regexMatch `^(https?|socks5h?)://([^/\s]*@)?[^/@\s]+/?$` .) }}
      {{- fail "outgoingProxy.url must be a URL without a path, such as http://proxy.example.com:3128" }}
    {{- end }}
    {{- $address := regexReplaceAll "^[a-z5]+://(.*@)?" . "" | trimSuffix "/" | lower }}
    {{- if not (regexMatch `:[^\]]*$` $address) }}{{ $address = print $address ":" (ternary 443 80 (hasPrefix "https" .)) }}{{ end }}
    {{- with include "parley.addressProblem" $address }}{{ fail (print "outgoingProxy.url: " .) }}{{ end }}
  {{- end }}
  {{- range (.outgoingProxy).except }}
    {{- if or (regexMatch `^$|\s|://` .) (and (regexMatch `^[0-9.]+$|/` .) (not (include "parley.isNetwork" .))) }}
      {{- fail (printf "outgoingProxy.except has %q: write a host, a domain or a network, such as .example.com or 10.0.0.0/8" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* It takes the path of a container's resources, and those. */}}
{{- define "parley.checkResources" }}
  {{- $path := first . }}
  {{- $resources := last . | default dict }}
  {{- range $part, $amounts := pick $resources "requests" "limits" }}
    {{- range $name, $amount := $amounts }}
      {{- $at := printf "%s.%s.%s" $path $part $name }}
      {{- if not (regexMatch "^(cpu|memory|ephemeral-storage|hugepages-.*|.*/.*)$" $name) }}
        {{- fail (printf "%s is no resource: write cpu, memory or ephemeral-storage" $at) }}
      {{- else if not (or (kindIs "invalid" $amount) (include "parley.quantity" $amount)) }}
        {{- $want := ternary "a number of cores, such as 2 or 500m" "a number and a unit, such as 512Mi or 1Gi" (eq $name "cpu") }}
        {{- fail (printf "%s is %v: write %s" $at $amount $want) }}
      {{- else if and (eq $name "cpu") (regexMatch "[kKMGTPE]i?$" (toString $amount)) }}
        {{- fail (printf "%s is %v: write a number of cores, such as 2 or 500m" $at $amount) }}
      {{- else if has $name (list "memory" "ephemeral-storage") }}
        {{- $bytes := include "parley.quantity" $amount | float64 }}
        {{- if and (gt $bytes 0.0) (lt $bytes 1e6) }}
          {{- fail (printf "%s is %v, which is less than a megabyte: write a unit as in 512Mi or 1Gi" $at $amount) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- range $name, $limit := $resources.limits }}
    {{- $most := include "parley.quantity" $limit | float64 }}
    {{- $request := get ($resources.requests | default dict) $name }}
    {{- if and $limit (gt (include "parley.quantity" $request | float64) $most) }}
      {{- fail (printf "%s.limits.%s is %v, which is less than the request of %v: change one of them" $path $name $limit $request) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* What the values must have in common with the objects that exist. helm template sees none. */}}
{{- define "parley.checkCluster" }}
  {{- $beyond := include "parley.volumesBeyond" . }}
  {{- if and .Release.IsInstall $beyond }}
    {{- fail (printf "an earlier release had more servers: raise replicas, or if those were removed, delete the volumes%s" $beyond) }}
  {{- end }}
  {{- $name := include "parley.name" . }}
  {{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if and .Release.IsUpgrade (not $running) }}
    {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
      {{- $isParley := eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "parley-chat" }}
      {{- if and $isParley (eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name) }}
        {{- fail (printf "the new pods would have empty volumes: fullnameOverride must keep the name %s" .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if and .Release.IsUpgrade $running }}
    {{- $claim := (first $running.spec.volumeClaimTemplates).spec }}
    {{- $size := $claim.resources.requests.storage }}
    {{- $class := $claim.storageClassName | default "" }}
    {{- $first := printf "first run kubectl -n %s delete statefulset %s --cascade=orphan, which keeps the pods" .Release.Namespace $name }}
    {{- $want := .Values.storage }}
    {{- if ne (include "parley.quantity" $size) (include "parley.quantity" $want.size) }}
      {{- $how := "To enlarge the volumes, see docs/operating/kubernetes.md#enlarging-the-volumes" }}
      {{- fail (printf "an upgrade cannot change storage.size from %v to %v. %s. For new volumes, %s" $size $want.size $how $first) }}
    {{- else if ne $class ($want.className | default "") }}
      {{- $how := "Then replace the servers one by one" }}
      {{- fail (printf "an upgrade cannot change storage.className from %q: %s. %s" $class $first $how) }}
    {{- end }}
  {{- end }}
{{- end }}
