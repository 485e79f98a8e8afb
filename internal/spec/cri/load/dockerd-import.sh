# Streams the archive on stdin to Docker Engine. Once the response has started, Docker
# reports errors in the body instead of the status code.
said=$(curl --silent --show-error --fail-with-body --unix-socket /var/run/docker.sock \
  --request POST --header 'Content-Type: application/x-tar' --header 'Expect:' --upload-file - \
  'http://docker/images/load?quiet=1' 2>&1) && case $said in *'"error"'*) false ;; esac && exit 0
echo "$said" >&2
exit 1
