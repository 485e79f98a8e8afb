package chaos_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// etcdStatus is an etcd member's status, as returned by its JSON gateway.
type etcdStatus struct {
	Header struct {
		MemberID uint64 `json:"member_id,string"`
	} `json:"header"`
	Leader  uint64   `json:"leader,string"`
	Term    uint64   `json:"raftTerm,string"`
	Learner bool     `json:"isLearner"`
	Errors  []string `json:"errors"` // alarms
}

// leads reports whether the member considers itself the leader.
func (s etcdStatus) leads() bool { return s.Leader != 0 && s.Leader == s.Header.MemberID }

// etcdClient queries etcd members directly from the host, so it works while the API server is down.
type etcdClient struct {
	http *http.Client
}

// etcdTimeout limits a request to a member, which may be paused.
const etcdTimeout = time.Second

// newEtcdClient returns a client that uses the etcd credentials of a control plane node.
func newEtcdClient(ctx context.Context, e *harness.Engine, node string) (*etcdClient, error) {
	var pem [3][]byte
	for i, file := range []string{"ca.crt", "server.crt", "server.key"} {
		r, err := e.Exec(ctx, node, "cat", "/etc/kubernetes/pki/etcd/"+file)
		if err != nil || r.Code != 0 {
			return nil, fmt.Errorf("reading %s of %s: exit code %d, %w", file, node, r.Code, err)
		}
		pem[i] = []byte(r.Stdout)
	}
	own, err := tls.X509KeyPair(pem[1], pem[2])
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem[0]) {
		return nil, errors.New("no certificate in etcd's ca.crt")
	}
	return &etcdClient{&http.Client{Timeout: etcdTimeout, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots, MinVersion: tls.VersionTLS12},
		// A connection opened before a fault may be dead.
		DisableKeepAlives: true,
	}}}, nil
}

// status returns the status of the member at an address.
func (c *etcdClient) status(ctx context.Context, address string) (etcdStatus, error) {
	var s etcdStatus
	err := c.ask(ctx, address, "maintenance/status", &s)
	return s, err
}

// voters returns the numbers of voting members and learners that the member at an address reports.
func (c *etcdClient) voters(ctx context.Context, address string) (voters, learners int, err error) {
	var list struct {
		Members []struct {
			Learner bool `json:"isLearner"`
		} `json:"members"`
	}
	err = c.ask(ctx, address, "cluster/member/list", &list)
	for _, m := range list.Members {
		if m.Learner {
			learners++
		} else {
			voters++
		}
	}
	return voters, learners, err
}

func (c *etcdClient) ask(ctx context.Context, address, what string, into any) error {
	url := "https://" + net.JoinHostPort(address, "2379") + "/v3/" + what
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("{}"))
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(into)
}
