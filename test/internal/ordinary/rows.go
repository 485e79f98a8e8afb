package ordinary

import (
	"fmt"
	"math/rand/v2"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Storage says where a row keeps its data. Later values survive more.
type Storage int

// The places for data. A Job seeds every row that has one.
const (
	NoData Storage = iota
	// InContainer is the writable layer or an image VOLUME.
	InContainer
	InEmptyDir
	InPVC
)

// Row is one workload. Its objects have its name, and the label app=NAME.
type Row struct {
	Name string
	Data Storage
	// Needs names a row that this one cannot run without. It exits when that row's container does.
	Needs string
	// LooseFiles lists the files outside volumes that a restart loses.
	LooseFiles []string
	// Caches is true if only a restart undoes Row.Cache, and loses nothing else.
	Caches bool
	// KeepsWriting is true if it changes a volume without any request.
	KeepsWriting bool
	// BreaksOn names a container runtime on which it does not work.
	BreaksOn string
	// Publishes is true if each start changes a ConfigMap, which a reset keeps.
	Publishes bool

	kind   kind
	image  image
	probe  probe
	volume volume
	// args and initArgs are the arguments of testdata/server. Without initArgs, it has no init container.
	args, initArgs string
	// isRestricted selects a user other than root, an fsGroup and a read-only root file system.
	isRestricted bool
	// isPinned gives it at most one replica on each node, and a PodDisruptionBudget.
	isPinned bool
	// elects lets it write Leases.
	elects bool
	// detail follows the build and the data in its answer.
	detail string
}

// ConfigMap names the ConfigMap that the row of the same name reads. Its key is ConfigKey.
const (
	ConfigMap = "no-probes"
	ConfigKey = "page"
)

var table = []Row{
	// What "kubectl create deployment" gives a database.
	{
		Name: "db-no-volume", Data: InContainer, LooseFiles: []string{"/srv/db/rows"},
		image: stable, args: "-data /srv/db",
	},
	{
		Name: "db-image-volume", Data: InContainer, LooseFiles: []string{imageVolume + "/rows"},
		image: withVolume, args: "-data " + imageVolume,
	},
	{Name: "db-pvc", Data: InPVC, kind: statefulSet, image: stable, volume: claim, args: "-data /data"},
	// Bitnami's WordPress chart falls back to an emptyDir when persistence is off.
	{Name: "db-emptydir", Data: InEmptyDir, image: stable, volume: emptyDir, args: "-data /data"},
	// Bitnami's PostgreSQL chart has an fsGroup, and a data directory that only its owner may access.
	{
		Name: "db-fsgroup", Data: InEmptyDir, kind: statefulSet, image: stable, volume: emptyDir,
		isRestricted: true, args: "-data /data/db -private",
	},
	{Name: "client", Needs: "db-pvc", args: "-database db-pvc", detail: " database=(build=stable rows=seed)"},
	{Name: "no-probes", probe: noProbe, volume: configMap, args: "-config /data/" + ConfigKey, detail: " config=saved"},
	// The scheduler of Airflow's chart has no readiness probe.
	{Name: "liveness-only", probe: liveness},
	{Name: "slow-start", probe: noProbe, args: "-delay 8s"},
	// Bitnami's nginx chart clones a site in an init container, and a sidecar then updates it.
	{
		Name: "init-clone", Data: InEmptyDir, image: stable, volume: emptyDir,
		initArgs: "clone /data", args: "-data /data/site",
	},
	// Consul's mesh gateway and redis-ha write a pod's own configuration in an init container.
	{
		Name: "init-address", volume: memory,
		initArgs: "write-address /data/address", args: "-join -advertise /data/address", detail: " address=own",
	},
	{Name: "copied-build", volume: emptyDir, args: "-copy-to /data"},
	// The scheduler of Airflow's chart logs to an emptyDir.
	{Name: "log-emptydir", KeepsWriting: true, volume: emptyDir, isRestricted: true, args: "-log /data/out.log -chatty"},
	{
		Name: "pid-file",
		args: "-pid /tmp/server.pid -log /var/log/server/access.log -heartbeat /tmp/heartbeat",
	},
	// A sealed server of Vault's chart runs, but fails its readiness probe.
	{Name: "standby", kind: statefulSet, probe: neverReady, args: "-standby"},
	// The descheduler's chart is a CronJob that forbids concurrent runs.
	{Name: "cronjob", kind: cronJob, image: stable, probe: noProbe, args: "report"},
	{Name: "latest", image: pulled},
	// Fluent Bit's chart is a DaemonSet. Neither kubectl nor Helm applies this one.
	{Name: "agent", kind: agent},
	// Like the replicas of a database on local volumes, a drained one must wait for its own node.
	{Name: "pinned", isPinned: true, initArgs: "-delay 5s report"},
	{
		Name: "leader", Data: InEmptyDir, image: stable, volume: emptyDir, elects: true,
		initArgs: "initdb /data", args: "-data /data -lease leader",
	},
	// Many admission webhooks create their certificate in an init container, which also publishes the CA.
	{
		Name: "webhook", Publishes: true, image: stable, volume: emptyDir,
		initArgs: "certify /data/ca", args: "-ca /data/ca", detail: " ca=published",
	},
	{
		Name: "copied-ca", Publishes: true, image: stable, volume: emptyDir,
		initArgs: "-unpack /data -configmap copied-ca certify /data/ca", args: "-configmap copied-ca -ca /data/ca", detail: " ca=published",
	},
	{
		Name: "unpacked-address", volume: emptyDir,
		initArgs: "-unpack /data -dated write-address /data/address", args: "-advertise /data/address", detail: " address=own",
	},
	// Redis without persistence, and nginx's proxy cache.
	{Name: "in-memory", Caches: true},
	{Name: "var-cache", Caches: true, args: "-cache /var/cache/server/page"},
	// The entrypoint of Vault's chart copies its configuration, and inserts the pod's IP.
	{Name: "renders-config", args: "-dated -render -advertise /etc/server/address", detail: " address=own"},
	// A model server downloads its model when it starts.
	{Name: "large-emptydir", image: stable, volume: emptyDir, args: "-download /data/model"},
	{Name: "finished-job", kind: oneJob, image: stable, probe: noProbe, args: "report"},
	{Name: "dies-after-ready", BreaksOn: "cri-o", args: "-chroot-after 8s"},
}

// All returns the rows that work on every runtime, and leave the objects as they are.
func All() []Row {
	return xslices.Filter(table, func(r Row) bool { return r.BreaksOn == "" && !r.Publishes })
}

// AllWithPublishing is like All, but includes the rows whose start changes an object.
func AllWithPublishing() []Row {
	return xslices.Filter(table, func(r Row) bool { return r.BreaksOn == "" })
}

// AllWithBreaking returns every row.
func AllWithBreaking() []Row { return slices.Clone(table) }

// Named returns the given rows and those that they need, in the table's order. It panics on an unknown name.
func Named(names ...string) []Row {
	var needed []string
	for _, name := range names {
		needed = append(needed, name, Get(name).Needs)
	}
	return xslices.Filter(table, func(r Row) bool { return slices.Contains(needed, r.Name) })
}

// Get returns one row. It panics on an unknown name.
func Get(name string) Row {
	row, found := xslices.Find(table, func(r Row) bool { return r.Name == name })
	if !found {
		panic(fmt.Sprintf("unknown workload %q; choose from %v", name, Names(table)))
	}
	return row
}

// Draw returns up to count different rows at random. It does not add the rows that they need.
func Draw(random *rand.Rand, from []Row, count int) []Row {
	rows := slices.Clone(from)
	random.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	return rows[:min(count, len(rows))]
}

// Names returns the names of rows.
func Names(rows []Row) []string { return xslices.Map(rows, func(r Row) string { return r.Name }) }

// Namespace returns the namespace of the row's objects.
func (r Row) Namespace() string {
	if r.kind == agent {
		return metav1.NamespaceSystem
	}
	return namespace
}

// IsServer reports whether the row has pods that keep running, behind a Service.
func (r Row) IsServer() bool { return r.kind != cronJob && r.kind != oneJob }

// IsRebuilt reports whether the row runs the image that Set.Rebuild returns.
func (r Row) IsRebuilt() bool { return r.image == rebuilt }

// IsPulled reports whether the row pulls its image from the local registry.
func (r Row) IsPulled() bool { return r.image == pulled }

// ShowsReadiness reports whether Kubernetes can tell when the row has begun to answer.
func (r Row) ShowsReadiness() bool { return r.probe == readiness }
