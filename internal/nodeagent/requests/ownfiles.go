package requests

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// ownFiles records and compares the files that a checkpoint or snapshot lacks: those outside volumes, and those in
// unsaved emptyDir volumes. A reset cannot restore them, but it can tell whether they are as they were.
type ownFiles struct{ *Node }

const (
	ownFilesFile    = "files.json"
	ownFilesVersion = 1

	// watchTime is how long a file that differs is watched. It exceeds the default period of a probe.
	watchTime       = 11 * time.Second
	watchInterval   = 500 * time.Millisecond
	singleWriteTime = 100 * time.Millisecond
	lateStartTime   = 2 * time.Second
	// maxPaths limits the paths in a reply.
	maxPaths = 3
)

// fileRecord is a stored format: fields may be added, but never changed.
type fileRecord struct {
	Version    int               `json:"version"`
	Containers []*containerFiles `json:"containers"`
}

type containerFiles struct {
	Pod types.UID `json:"pod"`
	// Either Name is that of a container, or Dir is the directory of an emptyDir volume.
	Name string `json:"name"`
	Dir  string `json:"dir,omitzero"`
	// Saved holds the files at the checkpoint, and Started those after the container's last start.
	Saved   digests `json:"saved"`
	Started digests `json:"started"`
	// Startup lists the saved files that the container wrote when it started.
	Startup []string `json:"startup,omitzero"`
	// Busy lists the files that the container changes while no test runs.
	Busy []string `json:"busy,omitzero"`
}

// fileLister returns the current files, or nil if it cannot list them.
type fileLister func(*containerFiles) digests

// locator returns a function that finds the directories of an entry of the record.
func (o ownFiles) locator(containers []agentapi.Container) func(*containerFiles) []fileTree {
	running := o.processes()
	return func(entry *containerFiles) []fileTree {
		if entry.Dir != "" {
			return []fileTree{{dir: o.path(entry.Dir), top: filepath.Base(entry.Dir)}}
		}
		for _, c := range containers {
			if c.Running && c.Pod == entry.Pod && c.Name == entry.Name {
				return o.treesOf(c.ID, running)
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
func (o ownFiles) save(ctx context.Context, id string, pods []agentapi.NewPod) ([]types.UID, error) {
	if len(pods) == 0 {
		return nil, nil
	}
	containers, err := o.containers(ctx)
	if err != nil {
		return nil, err
	}

	locate := o.locator(containers)
	record := fileRecord{Version: ownFilesVersion}
	var withFiles []types.UID
	for _, pod := range pods {
		for _, entry := range entriesOf(pod, containers) {
			now, times := describe(locate(entry))
			if now == nil {
				continue
			}
			entry.Saved = now
			entry.Started = now
			entry.Startup = startupFiles(times, pod.ReadySince)
			record.Containers = append(record.Containers, entry)
			if len(now) > 0 {
				withFiles = append(withFiles, pod.UID)
			}
		}
	}
	return withFiles, files.Write(o.path(storeDir, id, ownFilesFile), encode.JSON(record), 0o600)
}

func entriesOf(pod agentapi.NewPod, containers []agentapi.Container) []*containerFiles {
	var entries []*containerFiles
	for _, c := range containers {
		if c.Running && c.Pod == pod.UID {
			entries = append(entries, &containerFiles{Pod: pod.UID, Name: c.Name})
		}
	}
	for _, dir := range pod.Unsaved {
		entries = append(entries, &containerFiles{Pod: pod.UID, Dir: dir})
	}
	return entries
}

// startupFiles returns the files that were last written before their pod became Ready, or all if it is not Ready. That
// time has whole seconds, and without a probe it comes too early. So a file from just afterwards also counts, unless
// it was written a second time, as by a seed.
func startupFiles(times map[string]fileTimes, readySince time.Time) []string {
	var names []string
	for name, t := range times {
		isWrittenOnce := t.changed.Sub(t.created) < singleWriteTime
		if readySince.IsZero() || t.changed.Before(readySince) || isWrittenOnce && t.changed.Sub(readySince) < lateStartTime {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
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

	locate := o.locator(containers)
	changes := record.compare(ctx, r, func(entry *containerFiles) digests {
		now, _ := describe(locate(entry))
		return now
	})
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}

	if err := files.Write(file, encode.JSON(record), 0o600); err != nil {
		return nil, err
	}
	if err := o.noteRestarts(r, changes); err != nil {
		return nil, err
	}

	for _, c := range containers {
		if c.Running && slices.Contains(r.Restarted, c.Pod) && locate(&containerFiles{Pod: c.Pod, Name: c.Name}) == nil {
			changes = append(changes, agentapi.FileChange{Pod: c.Pod, Container: c.Name, AreHidden: true})
		}
	}
	return changes, nil
}

// noteRestarts records which pods have written their files again, so that later resets can restart them.
func (o ownFiles) noteRestarts(r agentapi.CompareFiles, changes []agentapi.FileChange) error {
	proof, exists := o.proofs()[r.ID]
	if !exists {
		return nil
	}
	for uid, pod := range proof.Pods {
		if slices.Contains(r.Restarted, uid) {
			pod.HasFiles = slices.ContainsFunc(changes, func(c agentapi.FileChange) bool { return c.Pod == uid })
			proof.Pods[uid] = pod
		}
	}
	return o.writeProof(r.ID, proof)
}

// compare looks at all containers at once, because each may take seconds.
func (f fileRecord) compare(ctx context.Context, r agentapi.CompareFiles, list fileLister) []agentapi.FileChange {
	changes := xslices.ParallelMap(f.Containers, func(c *containerFiles) agentapi.FileChange {
		change := agentapi.FileChange{Pod: c.Pod, Container: c.Name, Dir: c.Dir}
		var paths []string
		switch {
		case slices.Contains(r.Restarted, c.Pod):
			paths = c.lost(ctx, list)
		case slices.Contains(r.Kept, c.Pod):
			paths, change.AreBusy = c.changed(ctx, list)
		}
		slices.Sort(paths)
		change.Paths = paths[:min(len(paths), maxPaths)]
		change.Count = len(paths)
		return change
	})
	return xslices.Filter(changes, func(change agentapi.FileChange) bool { return change.Count > 0 })
}

// ignores also covers scratch files, because an older record may list some.
func (c *containerFiles) ignores(name string) bool {
	return slices.Contains(c.Busy, name) || scratchPath.MatchString(name)
}

// lost returns the saved files that a restarted container does not write again.
func (c *containerFiles) lost(ctx context.Context, list fileLister) []string {
	c.Started = list(c)
	paths := c.lacking(c.Started)
	for deadline := time.Now().Add(watchTime); len(paths) > 0 && time.Now().Before(deadline) && wait.For(ctx, watchInterval); {
		now := list(c)
		// A file that only appears now is late, which does not make it busy.
		c.noteBusy(xslices.Filter(paths, func(name string) bool { return c.Started[name] != "" }), c.Started, now)
		c.Started = now
		paths = c.lacking(now)
	}
	return paths
}

// changed returns the files that a test may have changed, and whether the container keeps changing them all. A
// database adds to its binary journal by itself, but that may also be the only trace of a write.
func (c *containerFiles) changed(ctx context.Context, list fileLister) (paths []string, areBusy bool) {
	first := list(c)
	if first == nil { // it keeps crashing, as it did at the checkpoint
		return nil, false
	}
	// A reset during the test may have lost saved files, and recorded that state as Started.
	paths = xslices.Distinct(slices.Concat(c.Started.differences(first), c.lacking(first)))
	paths = slices.DeleteFunc(paths, c.ignores)

	now := first
	for deadline := time.Now().Add(watchTime); len(paths) > 0 && time.Now().Before(deadline) && wait.For(ctx, watchInterval); {
		now = list(c)
		c.noteBusy(paths, first, now)
		paths = slices.DeleteFunc(paths, c.ignores)
	}
	return paths, !slices.ContainsFunc(paths, func(name string) bool { return now[name] == first[name] })
}

// noteBusy records the text files that have changed between two listings, such as a heartbeat.
func (c *containerFiles) noteBusy(paths []string, before, now digests) {
	for _, name := range paths {
		if now != nil && now[name] != before[name] && (before.isText(name) || now.isText(name)) {
			c.Busy = append(c.Busy, name)
		}
	}
}

var numbers = regexp.MustCompile(`[0-9]+`)

// lacking returns the saved files that are not among the current ones. What a container writes when it starts,
// such as a certificate or a rendered configuration, differs each time, and so may the number in a temporary
// name. Such a file is back unless it is much smaller, as an empty database is.
func (c *containerFiles) lacking(now digests) []string {
	largest := map[string]int64{}
	for name := range now {
		pattern := numbers.ReplaceAllString(name, "0")
		largest[pattern] = max(largest[pattern], now.size(name))
	}
	return slices.DeleteFunc(c.Saved.missingIn(now), func(name string) bool {
		_, isStartup := slices.BinarySearch(c.Startup, name)
		size, exists := largest[numbers.ReplaceAllString(name, "0")]
		return c.ignores(name) || isStartup && exists && 4*size >= 3*c.Saved.size(name)
	})
}
