package logdump

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// podWith returns a PodList response that contains one pod, x/p, with the given container status.
func podWith(text string) string {
	return `{"kind":"PodList","apiVersion":"v1","items":[{"metadata":{"name":"p","namespace":"x"},"spec":{"nodeName":"a"},"status":{"containerStatuses":[` + text + `]}}]}`
}

// inspect returns the crictl output for a container of pod x/p.
func inspect(name string, attempt int, state, reason string, code int) string {
	return fmt.Sprintf(`{"status":{"id":"%s%d","metadata":{"name":%q,"attempt":%d},"state":%q,"reason":%q,"exitCode":%d,
		"labels":{"io.kubernetes.pod.name":"p","io.kubernetes.pod.namespace":"x"}},"info":{"config":{"envs":[{"key":"PW","value":"planted-variable"}]}}}`,
		name, attempt, name, attempt, state, reason, code)
}

func journalLine(at time.Time) string {
	return at.Format("Jan 02 15:04:05.000000") + " a: no space left on device\n"
}

func TestCauses(t *testing.T) {
	reset := time.Now().UTC().Add(-time.Hour).Truncate(time.Second)
	for name, test := range map[string]struct {
		say output
		// pods and nodes are API responses; if both are "", the API server is unavailable.
		pods, nodes string
		want        []string
		line        string // expected Line of the first cause
	}{
		"a crash loop": {
			say:  output{"a: nodes.sh pack_logs /var/log/pods": podTar(t, plain("./x_p_uid/c/3.log", ""), plain("./x_p_uid/c/2.log", "2026-01-02T03:04:05Z stderr F panic: boom\n"), plain("./x_p_uid/c/1.log", "older\n"))},
			pods: podWith(`{"name":"c","restartCount":3,"state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":{"terminated":{"exitCode":7,"reason":"Error"}}}`),
			want: []string{"crash-loop a: container x/p/c is in CrashLoopBackOff (exit code 7, restart count 3)"}, line: "panic: boom",
		},
		"a crash loop between two waits": {
			pods: podWith(`{"name":"c","restartCount":3,"state":{"terminated":{"exitCode":7}}}`),
			want: []string{"crash-loop a: container x/p/c is in CrashLoopBackOff (exit code 7, restart count 3)"},
		},
		"a crash loop that runs for a moment": {
			pods: podWith(`{"name":"c","ready":true,"restartCount":3,"state":{"running":{"startedAt":"` + time.Now().UTC().Format(time.RFC3339) + `"}},"lastState":{"terminated":{"exitCode":7}}}`),
			want: []string{"crash-loop a: container x/p/c is in CrashLoopBackOff (exit code 7, restart count 3)"},
		},
		"a controller that resets have replaced": {
			pods: podWith(`{"name":"c","restartCount":2,"state":{"running":{}},"lastState":{"terminated":{"exitCode":137,"reason":"ContainerStatusUnknown"}}}`),
		},
		"a container that once ended": {pods: podWith(`{"name":"c","ready":true,"restartCount":9,"state":{"running":{}},"lastState":{"terminated":{"exitCode":7}}}`)},
		"a job that is done":          {pods: podWith(`{"name":"c","restartCount":0,"state":{"terminated":{"exitCode":0,"reason":"Completed"}}}`)},
		"killed for lack of memory": {
			say:  output{"a: dmesg": "[1] oom-kill:constraint=CONSTRAINT_MEMCG,task_memcg=/docker/ID-OF-a/kubelet/pod,task=hog,pid=1,uid=0\n"},
			pods: podWith(`{"name":"c","restartCount":2,"state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":{"terminated":{"exitCode":137,"reason":"OOMKilled"}}}`),
			want: []string{"oom a: container x/p/c was OOMKilled (exit code 137, restart count 2)"},
		},
		"killed beside the API": {
			say:   output{"a: dmesg": "[1] oom-kill:constraint=CONSTRAINT_MEMCG,task_memcg=/docker/ID-OF-a/system.slice,task=hog,pid=1,uid=0\n[2] oom-kill:x,task_memcg=/docker/other,task=alien,pid=2\n"},
			nodes: `{"items":[]}`,
			want:  []string{"oom a: the kernel OOM-killed process hog"},
		},
		"an image that cannot be pulled": {
			say:  output{"a: --unit=kubelet": `E Failed to pull image" err="not found" image="example.com/none:1"` + "\n"},
			pods: podWith(`{"name":"c","image":"example.com/none:1","state":{"waiting":{"reason":"ImagePullBackOff","message":"Back-off pulling"}}}`),
			want: []string{"image-pull a: cannot pull image example.com/none:1 for container x/p/c: ImagePullBackOff: Back-off pulling"},
		},
		"a container without its configuration": {
			pods: podWith(`{"name":"c","state":{"waiting":{"reason":"CreateContainerConfigError","message":"secret \"s\" not found"}}}`),
			want: []string{`container-start a: container x/p/c cannot start: CreateContainerConfigError: secret "s" not found`},
		},
		"a pod that fits nowhere": {
			pods: `{"kind":"PodList","apiVersion":"v1","items":[{"metadata":{"name":"p","namespace":"x"},"status":{"conditions":[{"type":"PodScheduled","status":"False","reason":"Unschedulable","message":"0/1 nodes"}]}}]}`,
			want: []string{"unschedulable pod x/p is Unschedulable: 0/1 nodes"},
		},
		"a node that is not ready": {
			nodes: `{"items":[{"metadata":{"name":"a"},"status":{"conditions":[{"type":"Ready","status":"Unknown","reason":"NodeStatusUnknown","message":"Kubelet stopped\nposting"}]}}]}`,
			want:  []string{"node-not-ready node a is NotReady: NodeStatusUnknown: Kubelet stopped posting"},
		},
		"a node with a full disk": {
			nodes: `{"items":[{"metadata":{"name":"a"},"status":{"conditions":[{"type":"Ready","status":"True"},{"type":"DiskPressure","status":"True","reason":"KubeletHasDiskPressure","message":"full"},{"type":"MemoryPressure","status":"False"}]}}]}`,
			want:  []string{"disk-pressure node a has DiskPressure: KubeletHasDiskPressure: full"},
		},
		"a node that never came": {
			nodes: `{"items":[{"metadata":{"name":"a"}}]}`,
			want:  []string{"node-not-ready the kubelet on node a has never posted node status"},
		},
		"a disk that is full": {
			say: output{
				"a: df -P":             "Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sda1 100 99 1 99% /\n/dev/sda1 100 99 1 99% /var\n/dev/sdb 100 99 1 99% /mnt/x\n",
				"a: --unit=containerd": "one: no space left on device\ntwo: no space left on device\n",
			},
			nodes: `{"items":[]}`,
			want:  []string{"disk-pressure a: no space left on device (2 times)", "disk-pressure a: the filesystem at / is 99% full"}, line: "two: no space left on device",
		},
		"what the nodes logged before the reset": {
			say: output{
				"a: read_history":      fmt.Sprintf(`{"now":%d,"began":%d,"recording":true}`, time.Now().Unix(), reset.Unix()),
				"a: --unit=containerd": journalLine(reset.Add(-time.Second)) + journalLine(reset) + journalLine(reset),
				"a: --unit=kubelet":    journalLine(reset.Add(-time.Second)),
				"a: dmesg":             reset.Add(-time.Second).Format("2006-01-02T15:04:05,000000-07:00") + " oom-kill:task_memcg=/ID-OF-a,task=hog,pid=1\n",
			},
			nodes: `{"items":[]}`,
			want:  []string{"disk-pressure a: no space left on device (2 times)"},
		},
		"a stopped runtime and a kubelet that cannot start": {
			say: output{"a: systemctl show": "Id=kubelet.service\nLoadState=loaded\nActiveState=activating\nSubState=auto-restart\nResult=exit-code\nExecMainStatus=1\nNRestarts=12\n\n" +
				"Id=containerd.service\nLoadState=loaded\nActiveState=inactive\nSubState=dead\nResult=success\nStateChangeTimestamp=Sat 2026\n"},
			nodes: `{"items":[]}`,
			want: []string{
				"unit a: unit containerd.service is inactive (dead) since Sat 2026",
				"unit a: unit kubelet.service is activating (auto-restart): exit-code, exit status 1, restarted 12 times",
			},
		},
		"the runtime tells where the API is away": {
			say: output{
				"a: ps --all --quiet": "c2\n", "a: inspect": "[" + inspect("c", 1, exited, "Error", 1) + "," + inspect("c", 2, exited, "Error", 3) + "]\n" +
					inspect("d", 0, exited, "OOMKilled", 137) + inspect("e", 4, "CONTAINER_RUNNING", "", 0) + inspect("e", 3, exited, "Error", 1) + inspect("f", 0, exited, "Completed", 0),
				"a: --unit=kubelet":                   `E Failed to pull image" err="x" image="example.com/none:1"` + "\n",
				"a: nodes.sh pack_logs /var/log/pods": podTar(t, plain("./x_p_uid/c/2.log", `{"log":"fatal: no\n","stream":"stderr","time":"2026-01-02T03:04:05Z"}`+"\n")),
			},
			want: []string{
				"api the API server is unavailable: connection refused",
				"control-plane a: etcd is not running", "control-plane a: kube-apiserver is not running",
				"oom a: container x/p/d was OOMKilled (exit code 137, restart count 0)",
				"image-pull a: cannot pull image example.com/none:1 (ErrImagePull)",
				"crash-loop a: container x/p/c is in CrashLoopBackOff (exit code 3, restart count 2)",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, test.say)
			for i := range l.machines {
				for words, text := range test.say {
					test.say[words] = strings.ReplaceAll(text, "ID-OF-"+l.machines[i].Name, l.machines[i].ID)
				}
			}
			if test.pods+test.nodes != "" {
				api := answers{"/api": cluster()["/api"], "/apis": `{"items":[]}`, "/api/v1/events": `{"items":[]}`, "/api/v1/pods": `{"kind":"PodList","apiVersion":"v1","items":[]}`, "/api/v1/nodes": `{"items":[]}`}
				if test.pods != "" {
					api["/api/v1/pods"] = test.pods
				}
				if test.nodes != "" {
					api["/api/v1/nodes"] = test.nodes
				}
				l.api = api
			}
			s, got := l.export(t)
			if diff := cmp.Diff(test.want, texts(s)); diff != "" {
				t.Errorf("causes (-want +got):\n%s\nmissing: %q", diff, s.Missing)
			}
			if test.line != "" && s.Causes[0].Line != test.line {
				t.Errorf("line %q", s.Causes[0].Line)
			}
			for _, c := range s.Causes {
				if !strings.Contains(got["summary.txt"], c.Text) || c.File != "" && got[c.File] == "" {
					t.Errorf("summary.txt lacks %q, or there is no file %q", c.Text, c.File)
				}
			}
			checkNoSecrets(t, got)
		})
	}
}

func TestEveryKindIsOrdered(t *testing.T) {
	for _, p := range patterns {
		if !slices.Contains(diagnose.Kinds, p.kind) {
			t.Errorf("%v", p)
		}
	}
}
