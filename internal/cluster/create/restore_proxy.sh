# Ends when the node's kube-proxy has made rules of all that it was told, or after ten seconds. It gathers
# changes for a second, in which a webhook would not be reached.

# behind is true until the first sync has ended, while changes are pending, and if the last one came after
# the last sync. One that comes during a sync is older than that, and only counts as pending.
behind() {
	curl -s --noproxy '*' --max-time 5 http://localhost:10249/metrics | awk '
		!sub(/^kubeproxy_sync_proxy_rules_/, "") { next }
		/^(endpoint|service)_changes_pending/ && $2 > 0 { late = 1 }
		sub(/^last_queued_timestamp_seconds/, "-") { queued[$1] = $2 }
		sub(/^last_timestamp_seconds/, "-") { synced[$1] = $2; if ($2 > 0) any = 1 }
		END { for (family in queued) if (synced[family] + 0 < queued[family] + 0) late = 1; exit any && !late }'
}

pgrep -x kube-proxy >/dev/null || exit 0
# Twice in a row, since changes stop being pending when their sync begins.
until ((SECONDS >= 10)) || { ! behind && sleep 0.1 && ! behind; }; do sleep 0.1; done
