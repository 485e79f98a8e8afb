// Command legacy uses one of the features that containerd 2 has removed, and fails if that is gone.
package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"syscall"
	"unsafe"
)

func main() {
	log.SetFlags(0)
	use := map[string]func() error{"io_uring": setUpRing, "v1alpha2": listContainers}[os.Args[1]]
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
