package certs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	certificates "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// UserOptions configures UserKubeconfig.
type UserOptions struct {
	Cluster string
	User    string
	Groups  []string
	// Expires is the lifetime of the certificate.
	Expires time.Duration
	// Internal selects the API address that is reachable from containers on the cluster's network.
	Internal bool
}

// Minimum and maximum lifetime of a user certificate.
const (
	minUserLifetime = 10 * time.Minute
	maxUserLifetime = 365 * 24 * time.Hour
)

// mastersGroup is the group that bypasses RBAC. Its access can be revoked only by replacing the CA,
// and the API server refuses to sign certificates for it.
const mastersGroup = "system:masters"

// Timeout and poll interval for signing a CertificateSigningRequest.
const (
	signTime = time.Minute
	signPoll = 100 * time.Millisecond
)

func (o UserOptions) check() error {
	switch {
	case o.User == "":
		return &cluster.InputError{Err: errors.New("the user name must not be empty")}
	case slices.Contains(o.Groups, mastersGroup):
		return &cluster.InputError{Err: failure.New("cannot issue a certificate for group "+mastersGroup+": it bypasses RBAC and cannot be revoked",
			failure.Hint("run kluster get kubeconfig without --user for admin access, or bind the cluster-admin role to another group"))}
	case o.Expires < minUserLifetime || o.Expires > maxUserLifetime:
		return &cluster.InputError{Err: fmt.Errorf("invalid certificate lifetime %v: must be from %v to %v", o.Expires, minUserLifetime, maxUserLifetime)}
	}
	for _, name := range append([]string{o.User}, o.Groups...) {
		if name == "" || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
			return &cluster.InputError{Err: fmt.Errorf("invalid user or group name %q: must be non-empty and printable", name)}
		}
	}
	return nil
}

// UserKubeconfig returns a kubeconfig for the given user name and groups. The user has no
// permissions beyond those granted through RBAC. The cluster signs the certificate. The private key
// is generated locally and is stored only in the returned kubeconfig.
func UserKubeconfig(ctx context.Context, env *cluster.Env, opt UserOptions) ([]byte, error) {
	if err := opt.check(); err != nil {
		return nil, err
	}
	c, err := cluster.Open(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	admin, err := c.Kubeconfig(ctx)
	if err != nil {
		return nil, err
	}
	client, _, err := env.Clients(admin)
	if err != nil {
		return nil, err
	}
	request, key, err := pki.NewRequest(opt.User, opt.Groups)
	if err != nil {
		return nil, err
	}
	certificate, err := signed(ctx, client, request, opt.Expires)
	if err != nil {
		return nil, fmt.Errorf("signing a certificate for %s in cluster %q: %w", opt.User, opt.Cluster, err)
	}
	entry, err := kubeconfig.Parse(admin)
	if err != nil {
		return nil, err
	}
	if opt.Internal {
		if entry.Server, err = cluster.InternalServer(c.Machines); err != nil {
			return nil, err
		}
	}
	entry.Name, entry.ClientCertificate, entry.ClientKey = opt.User+"@"+entry.Name, certificate, key
	return kubeconfig.Render(entry)
}

// signed submits a CSR to the cluster and returns the signed certificate. It creates and approves a
// CertificateSigningRequest object, and deletes the object afterwards.
func signed(ctx context.Context, client kubernetes.Interface, request []byte, expires time.Duration) (certificate []byte, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, signTime, fmt.Errorf("timed out after %v; check that kube-controller-manager is running", signTime))
	defer cancel()
	seconds := int32(expires / time.Second)
	requests := client.CertificatesV1().CertificateSigningRequests()
	r, err := requests.Create(ctx, &certificates.CertificateSigningRequest{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "kluster-user-"},
		Spec: certificates.CertificateSigningRequestSpec{
			Request: request, SignerName: certificates.KubeAPIServerClientSignerName, ExpirationSeconds: &seconds,
			Usages: []certificates.KeyUsage{certificates.UsageDigitalSignature, certificates.UsageClientAuth},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	defer func() {
		clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
		defer cancel()
		err = errors.Join(err, requests.Delete(clean, r.Name, metav1.DeleteOptions{}))
	}()
	r.Status.Conditions = append(r.Status.Conditions, certificates.CertificateSigningRequestCondition{
		Type: certificates.CertificateApproved, Status: corev1.ConditionTrue, Reason: "Kluster", Message: "kluster get kubeconfig --user",
	})
	if _, err := requests.UpdateApproval(ctx, r.Name, r, metav1.UpdateOptions{}); err != nil {
		return nil, err
	}
	err = wait.PollUntilContextCancel(ctx, signPoll, true, func(ctx context.Context) (bool, error) {
		now, err := requests.Get(ctx, r.Name, metav1.GetOptions{})
		if err != nil {
			return false, err
		}
		certificate = now.Status.Certificate
		return len(certificate) > 0, rejection(now)
	})
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	return certificate, err
}

// rejection returns an error if a request was denied or has failed.
func rejection(r *certificates.CertificateSigningRequest) error {
	for _, c := range r.Status.Conditions {
		if c.Type == certificates.CertificateFailed || c.Type == certificates.CertificateDenied {
			return fmt.Errorf("the request was rejected: %s: %s", c.Reason, c.Message)
		}
	}
	return nil
}
