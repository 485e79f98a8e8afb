package dockerload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
)

// Engine is a local Docker daemon.
type Engine struct {
	// Socket is the path of the API socket. Temp is the daemon's temporary directory.
	Socket, Temp string
}

// post sends an archive to Docker's image load endpoint.
func (e Engine) post(ctx context.Context, archive []byte) error {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", e.Socket)
		},
		DisableKeepAlives: true,
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://docker/images/load?quiet=1", bytes.NewReader(archive))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-tar")
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return fmt.Errorf("sending the load request to Docker: %w", err)
	}
	defer resp.Body.Close()
	return responseError(resp)
}

// responseError returns the error in Docker's response stream, if any. An error can follow a 200
// status.
func responseError(resp *http.Response) error {
	for decoder := json.NewDecoder(resp.Body); ; {
		var result struct{ Error, Message string }
		switch err := decoder.Decode(&result); {
		case errors.Is(err, io.EOF) && resp.StatusCode == http.StatusOK:
			return nil
		case err != nil:
			return fmt.Errorf("reading Docker's response (%s): %w", resp.Status, err)
		case result.Error != "":
			return errors.New(result.Error)
		case resp.StatusCode != http.StatusOK:
			return errors.New(result.Message)
		}
	}
}
