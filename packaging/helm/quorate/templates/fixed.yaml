{{- /*
Records the values on which the data depends, and is kept like the volumes. The API server refuses to change it, so this needs no `lookup`.
It also refuses to make it mutable again, which prevents a restore beside existing data. See docs/internals/design/membership.md#the-chart-without-helm.
*/ -}}
{{- $name := printf "%s-fixed" (include "quorate.stableName" .) }}
{{- $fixed := dict "name" (include "quorate.name" .) "nameLabel" (include "quorate.appName" .) "consensus" .Values.consensus
      "clusterDomain" .Values.clusterDomain "tls.secret" (include "quorate.tlsSecret" .)
      "zookeeper.enabled" (toString .Values.zookeeper.enabled) "tikv" (include "quorate.keySpaces" .) }}
{{- $restores := .Values.restore.folder }}
{{- /* Helm must fail earlier, because its hooks run first, and it continues after a refused resource. */}}
{{- $live := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- if $restores }}
{{- include "quorate.refuseOldVolumes" (list . (ternary 0 1 (empty $live)) "delete it before the restore") }}
{{- $_ := set $fixed "mayRestore" "true" }}
{{- end }}
{{- if or $live.immutable (and $live (not $restores)) }}
{{- if $restores }}
{{- fail (printf "restore.folder needs a new installation: uninstall the chart, and delete its claims and the ConfigMap %s" $name) }}
{{- end }}
{{- range $key, $value := $fixed }}
{{- if ne $value (get $live.data $key) }}
{{- fail (printf "%s is fixed at installation, and cannot change from %q to %q. See the ConfigMap %s, and docs/operating/helm.md#fixed-values" $key (get $live.data $key) $value $name) }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (dict "root" . "name" $name "wave" -3 "labels" (include "quorate.selector" . | fromYaml) "annotations" (include "quorate.keep" . | fromYaml)) }}
immutable: {{ not $restores }}
data: {{ toJson $fixed }}
