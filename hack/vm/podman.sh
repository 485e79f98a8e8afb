# Stops Docker and starts Podman's sockets for root and the user dev. Run it as root.
set -euo pipefail
systemctl stop docker.socket docker containerd
iptables --policy FORWARD ACCEPT # Docker has set it to DROP
systemctl start podman.socket
loginctl enable-linger dev
systemctl start "user@$(id -u dev)"
runuser -u dev -- env XDG_RUNTIME_DIR="/run/user/$(id -u dev)" systemctl --user start podman.socket
