package docs_test

import (
	. "github.com/onsi/ginkgo/v2"
)

// example is a common command, together with a check of its result.
type example struct {
	line string
	// "given" is a script that creates the files the command needs. "seen" is a script that
	// succeeds if the command worked.
	given, seen string
}

// examples run in order.
var examples = []example{
	{line: "kluster create --nodes 3", seen: `[ "$(kluster get nodes -o name | grep -c control-plane)" = 3 ]`},
	{line: "kluster kubectl --save ~/kubectl", seen: `~/kubectl version --client; ln -s ~/kubectl "${PATH%%:*}/kubectl"`},
	{line: "kubectl get nodes", seen: `[ "$(kubectl get nodes --no-headers | grep -cw Ready)" = 3 ]`},
	{line: "kluster kubectl -- get pods -A"},
	{line: "kluster exec control-plane-1 -- crictl ps", seen: `kluster exec control-plane-1 -- crictl ps | grep -c kube-apiserver`},
	{line: "kluster logs control-plane-1", seen: `kluster logs control-plane-1 | grep -c kubelet`},
	{line: "kluster export logs", seen: `ls kluster-logs-*/index.html`},

	{line: "kluster load my/app:dev", seen: `kluster exec control-plane-3 -- crictl images | grep -c my/app`},
	{line: "kluster load --archive app.tar --verify"},
	{line: "kubectl create deployment web --image=my/app:dev", seen: `kubectl wait --for=condition=Available --timeout=2m deployment/web`},
	{
		line: "kubectl expose deployment web --type=LoadBalancer --port=80",
		seen: `kubectl wait --for=jsonpath='{.status.loadBalancer.ingress[0].ip}' --timeout=2m service/web
			curl -fsS --retry 30 --retry-all-errors --retry-delay 1 "http://$(kubectl get service web -o jsonpath='{.status.loadBalancer.ingress[0].ip}')/" | grep -q "my app"`,
	},
	{line: "kluster port add 8080:80", seen: `curl -fsS --retry 10 --retry-all-errors http://localhost:8080/ | grep -q "my app"`},
	{
		line: "kluster addon install metrics-server",
		seen: `kubectl -n kube-system rollout status --timeout=3m deployment/metrics-server`,
	},
	{line: "kluster top", seen: `kluster top | grep -c control-plane-3`},

	{line: "kluster stop && kluster start", seen: `kubectl get deployment web`},
	{line: "kluster node add --role worker --count 2", seen: `[ "$(kubectl get nodes --no-headers | grep -cw Ready)" = 5 ]`},
	{line: "kluster fault kill control-plane-2 --for 10s", seen: `kubectl wait --for=condition=Ready --timeout=2m node/kluster-control-plane-2`},
	{line: "kluster fault run lose-leader"},
	{line: "kluster delete kluster", seen: `[ -z "$(kluster get clusters -o name)" ]`},

	{line: "kluster create --name ci --control-planes 1 --workers 2 --ephemeral", seen: `[ "$(kubectl get nodes -o name | grep -c /ci-)" = 3 ]`},
	{line: "kluster e2e run --suite smoke --report-dir before", seen: `ls before/report.html before/junit.xml`},
	{line: "kluster e2e compare before after", given: `cp -r before after`},
	{line: "kluster delete ci"},

	{line: "kluster create --config cluster.yaml", seen: `[ "$(kubectl get nodes -l tier=web -o name)" = node/mine-worker-1 ]`},
	{line: "kluster delete mine", seen: `[ -z "$(kluster get clusters -o name)" ]`},
	{line: "kluster create --name web --nodes 1 --registry --cache docker.io", seen: `curl -fsS http://localhost:5001/v2/`},
	{line: "kluster create --name edge --nodes 1 --port 8081:80 --addon traefik"},
	{line: "kluster create --name script --nodes 1 -o json | jq -r .server"},
	{line: "kluster delete --all", seen: `[ -z "$(kluster get clusters -o name)" ]`},

	{
		line:  "kluster build node-image --component kubelet=./kubelet",
		given: `docker run --rm --entrypoint cat "$(docker images -q kluster/node | head -1)" /opt/kluster/programs/kubelet/kubelet > kubelet; chmod +x kubelet`,
	},
	{line: "kluster get images -o json", seen: `kluster get images -o json | jq -e '.[0].manifest.components'`},
	{line: "kluster bundle save kluster.tar", seen: `tar -tf kluster.tar kluster`},
	{line: "kluster prune --dry-run"},
	{line: "kluster doctor"},
}

const exampleConfig = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: mine
nodes:
- {role: control-plane, count: 3}
- {role: worker, labels: {tier: web}}
`

var _ = Describe("The common commands", Ordered, ContinueOnFailure, func() {
	var a *account

	BeforeAll(func(ctx SpecContext) {
		a = newAccount(ctx)
		a.provideImages(ctx)
		a.must(ctx, "the reader's configuration", "cat > cluster.yaml <<'END'\n"+exampleConfig+"END", inside)
	}, NodeTimeout(limit))

	// Build up front, because the private engine has no network access and builds are much slower
	// while clusters run.
	It("builds what the examples need", func(ctx SpecContext) {
		a.must(ctx, "add-ons and specs", "kluster bundle save - --addon metrics-server,traefik > /dev/null", outside)
	}, NodeTimeout(limit))

	for _, e := range examples {
		It(e.line, func(ctx SpecContext) {
			a.must(ctx, "setup", e.given, inside)
			a.must(ctx, "the example", e.line, inside)
			a.must(ctx, "check", e.seen, inside)
		}, NodeTimeout(limit))
	}
})
