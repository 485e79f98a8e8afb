# Functions that locate image content in containerd's store; see Runtime.Read.
preloaded() { ls "$image_store/io.containerd.content.v1.content/blobs/sha256"; }
config() { ctr -n k8s.io content get "sha256:$1"; }
layer() {
  mounts=$(ctr -n k8s.io snapshots view --mounts "kluster-read-$$" "sha256:$1")
  ctr -n k8s.io snapshots rm "kluster-read-$$"
  echo "$mounts" | grep -o '/[^:",=]*/snapshots/[0-9]*/fs' | head -n 1
}
