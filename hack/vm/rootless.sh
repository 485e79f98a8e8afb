# Starts rootless Docker for the user dev, with all the cgroup controllers that nodes need. Run it
# as root.
set -euo pipefail
install -d /etc/systemd/system/user@.service.d
printf '[Service]\nDelegate=cpu cpuset io memory pids\n' >/etc/systemd/system/user@.service.d/delegate.conf
systemctl daemon-reload
loginctl enable-linger dev
systemctl restart "user@$(id -u dev)"
# The setup tool looks for docker in its own directory. --force allows rootful Docker to keep
# running.
ln -sf /usr/share/docker.io/contrib/dockerd-rootless*.sh /usr/bin/
runuser -u dev -- env XDG_RUNTIME_DIR="/run/user/$(id -u dev)" PATH="$PATH:/usr/sbin:/sbin" \
	/usr/bin/dockerd-rootless-setuptool.sh install --force
