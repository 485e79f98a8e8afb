#!/usr/bin/env bash
# test-tools.sh checks for the tools that the tests run. As root, it installs the missing ones.
set -euo pipefail
cd "$(dirname "$0")"

./need.sh gcc=gcc /usr/include/stdlib.h=libc6-dev jq=jq curl=curl ip=iproute2 pgrep=procps
./need.sh --optional "some unit tests will be skipped" haproxy=haproxy nft=nftables iptables-restore=iptables mke2fs=e2fsprogs \
	nginx=nginx /usr/lib/nginx/modules/ngx_stream_module.so=libnginx-mod-stream
# Ubuntu has no such package.
if grep -qx ID=debian /etc/os-release; then
	./need.sh --optional "reports will not be tested in a browser" chromium-headless-shell=chromium-headless-shell
fi
