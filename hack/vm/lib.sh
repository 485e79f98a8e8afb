# shellcheck shell=bash
# Functions for the scripts that run in the VM.

# timed WHAT COMMAND... reports how long a step took by the VM's clock.
timed() {
	local what=$1 began=$SECONDS
	shift
	"$@"
	echo "vm: $what: $((SECONDS - began)) s"
}

# retry COMMAND... retries a command for up to ten minutes.
retry() {
	local late=$((SECONDS + 600))
	until "$@"; do
		((SECONDS < late))
		sleep 10
	done
}

engine() { "$KLUSTER_PROVIDER" "$@"; }
kubectl() { kluster kubectl -- "$@"; }

# app builds a local image that serves a static web page.
app() {
	local root
	root=$(mktemp -d)
	install -D /bin/busybox "$root/bin/busybox"
	install -D <(echo "served by a pod") "$root/www/index.html"
	tar -C "$root" -c . | engine import --change 'ENTRYPOINT ["/bin/busybox", "httpd", "-f", "-p", "8080", "-h", "/www"]' - vm/app:1
	rm -r "$root"
}

# serve [IMAGE [SERVICE_TYPE]] runs the web server behind a Service.
serve() {
	kubectl create deployment app --image="${1:-vm/app:1}"
	kubectl expose deployment app --port=80 --target-port=8080 --type="${2:-ClusterIP}"
	kubectl rollout status deployment app --timeout=20m
}

# reach requests the Service by name from another pod. It retries because kluster restart does not
# wait for pods.
reach() {
	kubectl run client --image=vm/app:1 --restart=Never --command -- \
		/bin/busybox sh -c 'until /bin/busybox wget -qO- http://app; do /bin/busybox sleep 1; done'
	kubectl wait pod client --for=jsonpath='{.status.phase}'=Succeeded --timeout=20m
	kubectl logs client | grep "served by a pod"
	kubectl delete pod client
}

# answers requests the web server through host port 8080.
answers() { curl --silent --max-time 30 http://127.0.0.1:8080 | grep "served by a pod"; }

step_delete() {
	kluster delete
	[[ -z $(engine ps --all --quiet; engine volume ls --quiet) ]]
}

# run_steps NAME... calls step_NAME for each name. To repeat steps on the cluster that a failed run
# left, list them in STEPS.
run_steps() {
	local step
	[[ -z $STEPS || $STEPS == *create* ]] || kluster start --timeout 20m
	for step in ${STEPS:-$*}; do
		timed "$step" "step_$step"
	done
}
