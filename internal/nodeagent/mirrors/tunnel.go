package mirrors

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/apiproxy"
)

// tunnel connects a client to the requested host, through the node's upstream proxy if one applies.
func (p *proxy) tunnel(w http.ResponseWriter, r *http.Request) {
	server, err := p.dial(r.Context(), r.Host)
	if err != nil {
		p.refuse(w, r, err)
		return
	}
	defer server.Close()
	client, err := hijack(w, "200 Connection established")
	if err != nil {
		p.Log.Warn("cannot hijack the client connection", "host", r.Host, "error", err)
		return
	}
	apiproxy.Join(client, server)
}

// dial connects to a host ("quay.io:443").
func (p *proxy) dial(ctx context.Context, host string) (net.Conn, error) {
	via, err := p.Proxy(&http.Request{Method: http.MethodGet, URL: &url.URL{Scheme: "https", Host: host}})
	if err != nil {
		return nil, fmt.Errorf("reading the node's proxy settings: %w", err)
	}
	if via == nil {
		conn, err := p.dialer.DialContext(ctx, "tcp", host)
		if err != nil {
			return nil, fmt.Errorf("connecting to %s: %w", host, err)
		}
		return conn, nil
	}
	conn, err := p.dialVia(ctx, via, host)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s through proxy %s: %w", host, via.Host, err)
	}
	return conn, nil
}

// dialVia connects to host through an HTTP proxy.
func (p *proxy) dialVia(ctx context.Context, via *url.URL, host string) (net.Conn, error) {
	conn, err := p.dialProxy(ctx, via)
	if err != nil {
		return nil, err
	}
	if err := sendConnect(conn, via.User, host, p.Timing.Response); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

func (p *proxy) dialProxy(ctx context.Context, via *url.URL) (net.Conn, error) {
	addr := net.JoinHostPort(via.Hostname(), cmp.Or(via.Port(), defaultPorts[via.Scheme]))
	switch via.Scheme {
	case "http":
		return p.dialer.DialContext(ctx, "tcp", addr)
	case "https":
		secure := tls.Dialer{NetDialer: p.dialer, Config: &tls.Config{ServerName: via.Hostname(), MinVersion: tls.VersionTLS12}}
		return secure.DialContext(ctx, "tcp", addr)
	}
	return nil, fmt.Errorf("unsupported proxy scheme %s", via.Scheme)
}

// sendConnect sends a CONNECT request for host on a proxy connection.
func sendConnect(conn net.Conn, user *url.Userinfo, host string, within time.Duration) error {
	if err := conn.SetDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: host}, Host: host, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// No tunnel data can be lost in this reader's buffer, because the server sends nothing until
	// the client does.
	resp, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New("proxy returned " + resp.Status)
	}
	return conn.SetDeadline(time.Time{})
}
