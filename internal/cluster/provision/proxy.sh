# Waits up to ten seconds for the node's kube-proxy to sync all pending changes. kube-proxy batches
# changes for a second, during which a webhook would be unreachable.

# behind succeeds if no sync has finished yet, changes are pending, or a change was queued after the
# last sync. A change queued during a sync predates its timestamp, so it only shows as pending.
behind() {
	curl -s --noproxy '*' --max-time 5 http://localhost:10249/metrics | awk '
		!sub(/^kubeproxy_sync_proxy_rules_/, "") { next }
		/^(endpoint|service)_changes_pending/ && $2 > 0 { late = 1 }
		sub(/^last_queued_timestamp_seconds/, "-") { queued[$1] = $2 }
		sub(/^last_timestamp_seconds/, "-") { synced[$1] = $2; if ($2 > 0) any = 1 }
		END { for (family in queued) if (synced[family] + 0 < queued[family] + 0) late = 1; exit any && !late }'
}

pgrep -x kube-proxy >/dev/null || exit 0
# Check twice, because changes stop counting as pending as soon as their sync begins.
until ((SECONDS >= 10)) || { ! behind && sleep 0.1 && ! behind; }; do sleep 0.1; done
