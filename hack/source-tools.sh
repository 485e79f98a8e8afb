#!/usr/bin/env bash
# source-tools.sh checks for the tools that build node images from source on Debian or Ubuntu. As
# root, it installs the missing ones.
set -euo pipefail

command -v apt-get >/dev/null || exit 0
"$(dirname "$0")/need.sh" --optional "node images cannot be built from source" \
	mmdebstrap=mmdebstrap /usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring newuidmap=uidmap
