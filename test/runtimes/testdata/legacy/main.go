// Command legacy uses a feature of containerd 1 or Docker Engine, and fails if that is gone.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

func main() {
	log.SetFlags(0)
	use := map[string]func() error{
		"io_uring": setUpRing, "v1alpha2": listContainers, "dial": dial, "pin": pin, "compare": compareImages,
	}[os.Args[1]]
	if err := use(); err != nil {
		log.Fatal("ERROR ", err)
	}
}

func setUpRing() error {
	const ioUringSetup, entries = 425, 8
	var params [120]byte
	if _, _, errno := syscall.Syscall(ioUringSetup, entries, uintptr(unsafe.Pointer(&params)), 0); errno != 0 {
		return errors.New("cannot set up the queue: " + errno.Error())
	}
	return nil
}

// listContainers sends a gRPC request with an empty message.
func listContainers() error {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", "/data")
	}

	const method = "http://localhost/runtime.v1alpha2.RuntimeService/ListContainers"
	response, err := (&http.Client{Transport: transport}).Post(method, "application/grpc", bytes.NewReader(make([]byte, 5)))
	if err != nil {
		return err
	}
	defer response.Body.Close()

	_, err = io.Copy(io.Discard, response.Body)
	if message := response.Header.Get("Grpc-Message") + response.Trailer.Get("Grpc-Message"); message != "" {
		return errors.New("cannot list containers: " + message)
	}
	return err
}

func dial() error {
	_, err := net.Dial("unix", os.Args[2])
	return err
}

type pod struct {
	Spec   struct{ Containers []struct{ Image string } }
	Status struct {
		ContainerStatuses []struct{ Image, ContainerID string }
	}
}

// ownPod waits until the API has the status of this container.
func ownPod() pod {
	const account = "/var/run/secrets/kubernetes.io/serviceaccount/"
	os.Setenv("SSL_CERT_FILE", account+"ca.crt")
	token, _ := os.ReadFile(account + "token")
	namespace, _ := os.ReadFile(account + "namespace")
	url := fmt.Sprintf("https://%s/api/v1/namespaces/%s/pods/%s", os.Getenv("KUBERNETES_SERVICE_HOST"), namespace, os.Getenv("HOSTNAME"))

	for ; ; time.Sleep(time.Second) {
		request, _ := http.NewRequest(http.MethodGet, url, nil)
		request.Header.Set("Authorization", "Bearer "+string(token))
		response, err := (&http.Client{Timeout: 5 * time.Second}).Do(request)
		if err != nil {
			continue
		}
		var own pod
		err = json.NewDecoder(response.Body).Decode(&own)
		response.Body.Close()
		if statuses := own.Status.ContainerStatuses; err == nil && len(statuses) > 0 && statuses[0].ContainerID != "" {
			return own
		}
	}
}

func pin() error {
	if id := ownPod().Status.ContainerStatuses[0].ContainerID; !strings.HasPrefix(id, "docker://") {
		return errors.New("cannot find the cgroup of container " + id)
	}
	return nil
}

func compareImages() error {
	own := ownPod()
	if want, got := own.Spec.Containers[0].Image, own.Status.ContainerStatuses[0].Image; got != want {
		log.Fatalf("INFO waiting for the pod to run %s, it has %s", want, got)
	}
	return nil
}
