package logdump

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// maxContainers limits the number of containers inspected per node.
const maxContainers = 400

// container is the CRI status of a Kubernetes container, without its configuration.
type container struct {
	ID        string `json:"id"`
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Name      string `json:"name"`
	// Attempt is the restart count (the CRI attempt number).
	Attempt  int    `json:"life"`
	State    string `json:"state"` // "CONTAINER_EXITED"
	ExitCode int    `json:"exitCode"`
	Reason   string `json:"reason,omitempty"` // "OOMKilled"
	Message  string `json:"message,omitempty"`
	Image    string `json:"image,omitempty"`
	Created  string `json:"created,omitempty"`
	Started  string `json:"started,omitempty"`
	Finished string `json:"finished,omitempty"`
}

func (c container) key() string { return diagnose.ContainerKey(c.Namespace, c.Pod, c.Name) }

// CRI container states.
const (
	exited  = "CONTAINER_EXITED"
	running = "CONTAINER_RUNNING"
)

// inspected holds the fields of the "crictl inspect" output that this package uses.
type inspected struct {
	Status struct {
		ID       string `json:"id"`
		Metadata struct {
			Name    string `json:"name"`
			Attempt int    `json:"attempt"`
		} `json:"metadata"`
		State      string            `json:"state"`
		CreatedAt  string            `json:"createdAt"`
		StartedAt  string            `json:"startedAt"`
		FinishedAt string            `json:"finishedAt"`
		ExitCode   int               `json:"exitCode"`
		Reason     string            `json:"reason"`
		Message    string            `json:"message"`
		Labels     map[string]string `json:"labels"`
		Image      struct {
			Image             string `json:"image"`
			UserSpecifiedName string `json:"userSpecifiedImage"`
		} `json:"image"`
	} `json:"status"`
}

// parseContainers parses "crictl inspect" output, which is either a sequence of JSON objects or an
// array. On error it also returns the containers parsed so far.
func parseContainers(text []byte) ([]container, error) {
	var found []container
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		var value json.RawMessage
		err := d.Decode(&value)
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return found, fmt.Errorf("parsing crictl output: %w", err)
		}
		list := []inspected{{}}
		if value[0] == '[' {
			err = json.Unmarshal(value, &list)
		} else {
			err = json.Unmarshal(value, &list[0])
		}
		if err != nil {
			return found, fmt.Errorf("parsing crictl output: %w", err)
		}
		for _, i := range list {
			found = append(found, containerOf(i))
		}
	}
}

func containerOf(i inspected) container {
	s := i.Status
	return container{
		ID: s.ID, Namespace: s.Labels["io.kubernetes.pod.namespace"], Pod: s.Labels["io.kubernetes.pod.name"], Name: s.Metadata.Name,
		Attempt: s.Metadata.Attempt, State: s.State, ExitCode: s.ExitCode, Reason: s.Reason, Message: s.Message,
		Image: cmp.Or(s.Image.UserSpecifiedName, s.Image.Image), Created: s.CreatedAt, Started: s.StartedAt, Finished: s.FinishedAt,
	}
}
