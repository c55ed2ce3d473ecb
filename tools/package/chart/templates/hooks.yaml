{{- /*
These jobs refuse a change before it is applied. Older versions of Helm print only the name of the one that fails, so that says why.
A rollback runs the jobs as they were rendered for the revision to which it returns.
*/}}
{{- if include "parley.enabled" . }}
{{- $replicas := int .Values.replicas }}
{{- $kept := include "parley.addresses" (list . (until $replicas)) }}
{{- /* Tools that use helm template see no StatefulSet. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "parley.name" .) }}

{{- /* With --help the new image reads the flags, and starts nothing. For a single server, no other job tries the image. */}}
{{- if or .Values.extraArgs (eq $replicas 1) }}
{{- $args := concat (list "found" "--help") (.Values.extraArgs | default list) (list "--hold-file=none") }}
{{ include "parley.job" (dict "root" . "suffix" "-wrong-extra-args" "hook" "pre-upgrade,pre-rollback" "weight" -1 "args" $args) }}
{{- end }}

{{- /* No voter may go with a pod. An upgrade skips this if Helm sees that no pod goes. */}}
{{- if lt $replicas 5 }}
{{- $before := dig "spec" "replicas" 0 $running | int }}
{{- $hook := ternary "pre-rollback,pre-upgrade" "pre-rollback" (or (not $running) (gt $before $replicas)) }}
{{- $stopped := include "parley.addresses" (list . (untilStep $replicas 5 1)) }}
{{- $mayBeNew := include "parley.volumesBeyond" . | empty }}
{{- $args := list "found" "check" (print "--keep=" $kept) (print "--stop=" $stopped) (print "--may-be-new=" $mayBeNew) }}
{{ include "parley.job" (dict "root" . "suffix" "-remove-servers-first" "hook" $hook "weight" 0 "args" $args) }}
{{- end }}

{{- /*
A rollout stops the last pod even if another is down, and does not ask the disruption budget. From there on it waits for readiness.
If nobody answers, there is no majority to lose, unless Helm sees ready pods: then something keeps the job from reaching them.
*/}}
{{- if gt $replicas 1 }}
{{- $last := include "parley.addresses" (list . (list (sub $replicas 1))) }}
{{- $ask := list "status" "--can-stop" (print "--server=" $kept) (print "--of=" $last) }}
{{- /* DNS may give out a pod's old address for 30 s. An earlier rollout stops its next pod within 10 s, which ends the yes. */}}
{{- $wait := list "--wait=30s" "--for=10s" }}
{{- $args := concat $ask (ternary $wait (list "--insist") (empty .Values.insist)) }}
{{- if not (dig "status" "readyReplicas" 0 $running) }}{{ $args = append $args "--may-be-new" }}{{ end }}
{{ include "parley.job" (dict "root" . "suffix" "-would-lose-majority" "hook" "pre-upgrade" "weight" 1 "args" $args) }}
{{- /* What was insisted on or seen at this upgrade says nothing about the day of a rollback. */}}
{{- $args = concat $ask $wait (list "--may-be-new") }}
{{ include "parley.job" (dict "root" . "suffix" "-rollback-not-safe" "hook" "pre-rollback" "weight" 1 "args" $args) }}
{{- end }}
{{- end }}
