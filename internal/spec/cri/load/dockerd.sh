# Lists Docker Engine's images and layers; see imagestream.ParseHeld. A layer's directory
# only appears once the layer is complete.
for layer in /var/lib/docker/image/*/layerdb/sha256/*; do
  echo "chain sha256:${layer##*/}"
done
df -B1 --output=avail /var/lib/docker | sed -n '2s/^ */free /p'
echo images
printf '{"images": '
curl --silent --show-error --fail --max-time 30 --unix-socket /var/run/docker.sock http://docker/images/json && echo '}'
