{{/* Templates that read one text. Those that begin with "is" give nothing for no. */}}

{{- define "parley.isName" }}
  {{- if and (le (len .) 253) (regexMatch `^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$` .) }}true{{ end }}
{{- end }}

{{/* A name or an IPv4 address. Digits and dots alone are no name. */}}
{{- define "parley.isHost" }}
  {{- if regexMatch "^[0-9.]*$" . }}{{ include "parley.isIPv4" . }}
  {{- else if not (regexMatch "[^.]{64}" .) }}{{ include "parley.isName" . }}
  {{- end }}
{{- end }}

{{- define "parley.isIPv4" }}
  {{- if regexMatch `^((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])\.){4}$` (print . ".") }}true{{ end }}
{{- end }}

{{/* Eight groups, or fewer with one "::". */}}
{{- define "parley.isIPv6" }}
  {{- $groups := "[[:xdigit:]]{1,4}(:[[:xdigit:]]{1,4})*" }}
  {{- $count := regexFindAll "[^:]+" . -1 | len }}
  {{- if and (eq $count 8) (regexMatch (printf "^%s$" $groups) .) }}true
  {{- else if and (lt $count 8) (regexMatch (printf "^(%s)?::(%s)?$" $groups $groups) .) }}true
  {{- end }}
{{- end }}

{{/* An IP address, with or without the length of a prefix. */}}
{{- define "parley.isNetwork" }}
  {{- $address := regexReplaceAll "/(0|[1-9][0-9]{0,2})$" . "" }}
  {{- $bits := trimPrefix $address . | trimPrefix "/" | atoi }}
  {{- if or (and (include "parley.isIPv4" $address) (le $bits 32)) (and (include "parley.isIPv6" $address) (le $bits 128)) }}true{{ end }}
{{- end }}

{{/* What is wrong with HOST:PORT, if anything. */}}
{{- define "parley.addressProblem" }}
  {{- $port := splitList ":" . | last }}
  {{- $host := trimSuffix (print ":" $port) . }}
  {{- $isIPv6 := and (regexMatch `^\[.*\]$` $host) (include "parley.isIPv6" (trimAll "[]" $host)) }}
  {{- if not (regexMatch `^(\[.*\]|[^:]*):[^:]*$` .) }}
    {{- printf "%q is not HOST:PORT, as in t0.example.com:2056 or [2001:db8::1]:2056" . }}
  {{- else if or (not (regexMatch "^[1-9][0-9]{0,4}$" $port)) (gt (atoi $port) 65535) }}
    {{- printf "%q is not a valid port; use 1 to 65535" $port }}
  {{- else if or (has $host (list "0.0.0.0" "[::]")) (not (or $isIPv6 (include "parley.isHost" (trimSuffix "." $host)))) }}
    {{- printf "%q is no host: write a machine's IP address, or its name in lower case" $host }}
  {{- end }}
{{- end }}

{{/* The number that one of Kubernetes' quantities stands for, such as 1024.000000 for 1Ki. It gives nothing for other texts. */}}
{{- define "parley.quantity" }}
  {{- $units := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
    "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
  {{- $text := toString . | trim }}
  {{- $number := regexFind `^\+?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?` $text }}
  {{- $unit := trimPrefix $number $text }}
  {{- if and $number (hasKey $units $unit) }}{{ mulf $number (get $units $unit) | printf "%f" }}{{ end }}
{{- end }}
