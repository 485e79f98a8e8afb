package secretindex

import (
	"bytes"
	"context"

	"golang.org/x/crypto/nacl/secretbox"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// The API server stores an encrypted value as PREFIX, the key's name, a colon, the nonce and the box.
const (
	encryptedPrefix = "k8s:enc:"
	secretboxPrefix = encryptedPrefix + "secretbox:v1:"
	keySize         = 32
	nonceSize       = 24
)

func isEncrypted(stored []byte) bool { return bytes.HasPrefix(stored, []byte(encryptedPrefix)) }

// keyring has the keys of a hardened cluster, by name.
type keyring map[string]*[keySize]byte

// encryptionConfiguration has the secretbox keys of an API server's EncryptionConfiguration.
type encryptionConfiguration struct {
	Resources []struct {
		Providers []struct {
			Secretbox struct {
				Keys []struct {
					Name   string `json:"name"`
					Secret []byte `json:"secret"`
				} `json:"keys"`
			} `json:"secretbox"`
		} `json:"providers"`
	} `json:"resources"`
}

// readKeys returns no keys if it cannot read them. Index.Err then names a Secret that needs one.
func readKeys(ctx context.Context, p provider.Provider, n provider.Node) keyring {
	var text []byte
	if err := eachFile(ctx, p, n, kubeadm.EncryptionFile, func(_ string, content []byte) { text = content }); err != nil {
		return nil
	}
	var config encryptionConfiguration
	if err := yaml.Unmarshal(text, &config); err != nil {
		return nil
	}

	keys := keyring{}
	for _, resource := range config.Resources {
		for _, method := range resource.Providers {
			for _, key := range method.Secretbox.Keys {
				if len(key.Secret) == keySize {
					keys[key.Name] = (*[keySize]byte)(key.Secret)
				}
			}
		}
	}
	return keys
}

// decrypt returns nil for a value of another key or another provider, such as a KMS.
func (keys keyring) decrypt(stored []byte) []byte {
	for name, key := range keys {
		box, isOfKey := bytes.CutPrefix(stored, []byte(secretboxPrefix+name+":"))
		if isOfKey && len(box) > nonceSize {
			plain, _ := secretbox.Open(nil, box[nonceSize:], (*[nonceSize]byte)(box), key)
			return plain
		}
	}
	return nil
}
