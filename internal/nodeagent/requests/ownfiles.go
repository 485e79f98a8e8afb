package requests

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// ownFiles records and compares the files that containers have outside volumes. A reset cannot restore
// them, but it can tell whether they are as they were.
type ownFiles struct{ *Node }

const (
	ownFilesFile    = "files.json"
	ownFilesVersion = 1

	// rewriteTime is how long a container that is ready again gets to write its files.
	rewriteTime = 2 * time.Second
	// heartbeatTime is how long a changed file is watched. It exceeds the default period of a probe.
	heartbeatTime = 11 * time.Second
	watchInterval = 500 * time.Millisecond
	// maxPaths limits the paths in a reply.
	maxPaths = 3
)

// fileRecord is a stored format: fields may be added, but never changed.
type fileRecord struct {
	Version    int               `json:"version"`
	Containers []*containerFiles `json:"containers"`
}

type containerFiles struct {
	Pod  types.UID `json:"pod"`
	Name string    `json:"name"`
	// Saved holds the files at the checkpoint, and Started those after the container's last start.
	Saved   digests `json:"saved"`
	Started digests `json:"started"`
	// Busy lists the files that the container changes while no test runs.
	Busy []string `json:"busy,omitzero"`
}

// fileLister returns the files of a pod's running container, or nil if it cannot list them.
type fileLister func(pod types.UID, name string) digests

func (o ownFiles) lister(containers []agentapi.Container) fileLister {
	running := o.processes()
	return func(pod types.UID, name string) digests {
		isWanted := func(c agentapi.Container) bool { return c.Running && c.Pod == pod && c.Name == name }
		c, found := xslices.Find(containers, isWanted)
		for _, p := range running {
			if !found || p.container != c.ID {
				continue
			}
			if all := o.writtenBy(p); all != nil {
				return all
			}
		}
		return nil
	}
}

func (o ownFiles) containers(ctx context.Context) (all []agentapi.Container, err error) {
	err = o.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		all, err = c.containers(ctx, nil)
		return err
	})
	return all, err
}

// save returns those of the pods that have such files.
func (o ownFiles) save(ctx context.Context, id string, pods []types.UID) ([]types.UID, error) {
	if len(pods) == 0 {
		return nil, nil
	}
	containers, err := o.containers(ctx)
	if err != nil {
		return nil, err
	}
	list := o.lister(containers)
	record := fileRecord{Version: ownFilesVersion}
	var withFiles []types.UID
	for _, c := range containers {
		if !c.Running || !slices.Contains(pods, c.Pod) {
			continue
		}
		now := list(c.Pod, c.Name)
		if now == nil {
			continue
		}
		record.Containers = append(record.Containers, &containerFiles{Pod: c.Pod, Name: c.Name, Saved: now, Started: now})
		if len(now) > 0 {
			withFiles = append(withFiles, c.Pod)
		}
	}
	return withFiles, files.Write(o.path(storeDir, id, ownFilesFile), encode.JSON(record), 0o600)
}

func (o ownFiles) compare(ctx context.Context, r agentapi.CompareFiles) ([]agentapi.FileChange, error) {
	file := o.path(storeDir, r.ID, ownFilesFile)
	if !files.Exists(file) { // the node had none of the user's pods
		return nil, nil
	}
	var record fileRecord
	if err := files.ReadJSON(file, &record); err != nil {
		return nil, err
	}
	containers, err := o.containers(ctx)
	if err != nil {
		return nil, err
	}
	changes := record.compare(ctx, r, o.lister(containers))
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	return changes, files.Write(file, encode.JSON(record), 0o600)
}

// compare looks at all containers at once, because each may take seconds.
func (f fileRecord) compare(ctx context.Context, r agentapi.CompareFiles, list fileLister) []agentapi.FileChange {
	changes := xslices.ParallelMap(f.Containers, func(c *containerFiles) agentapi.FileChange {
		var paths []string
		switch {
		case slices.Contains(r.Restarted, c.Pod):
			paths = c.lost(ctx, list)
		case slices.Contains(r.Kept, c.Pod):
			paths = c.changed(ctx, list)
		}
		slices.Sort(paths)
		shown := paths[:min(len(paths), maxPaths)]
		return agentapi.FileChange{Pod: c.Pod, Container: c.Name, Paths: shown, Count: len(paths)}
	})
	return xslices.Filter(changes, func(change agentapi.FileChange) bool { return change.Count > 0 })
}

func (c *containerFiles) isBusy(name string) bool { return slices.Contains(c.Busy, name) }

// lost returns the saved files that a restarted container has not written again.
func (c *containerFiles) lost(ctx context.Context, list fileLister) []string {
	for deadline := time.Now().Add(rewriteTime); ; {
		c.Started = list(c.Pod, c.Name)
		paths := slices.DeleteFunc(c.Saved.missingIn(c.Started), c.isBusy)
		if len(paths) == 0 || time.Now().After(deadline) || !wait.For(ctx, watchInterval) {
			return paths
		}
	}
}

// changed returns the files that a test may have changed. It rules out text files that change again
// now. A database also adds to its binary journal by itself, and that may be the only trace of a write.
func (c *containerFiles) changed(ctx context.Context, list fileLister) []string {
	first := list(c.Pod, c.Name)
	if first == nil { // it keeps crashing, as it did at the checkpoint
		return nil
	}
	// A reset during the test may have lost saved files, and recorded that state as Started.
	paths := xslices.Distinct(slices.Concat(c.Started.differences(first), c.Saved.missingIn(first)))
	paths = slices.DeleteFunc(paths, c.isBusy)
	for deadline := time.Now().Add(heartbeatTime); len(paths) > 0 && time.Now().Before(deadline); {
		if !wait.For(ctx, watchInterval) {
			break
		}
		now := list(c.Pod, c.Name)
		for _, name := range paths {
			if now != nil && now[name] != first[name] && (first.isText(name) || now.isText(name)) {
				c.Busy = append(c.Busy, name)
			}
		}
		paths = slices.DeleteFunc(paths, c.isBusy)
	}
	return paths
}
