# Functions that locate image content in Docker Engine's store; see Runtime.Read.
configs=image/overlay2/imagedb/content/sha256
preloaded() { ls "$image_store/$configs"; }
config() { cat "/var/lib/docker/$configs/$1"; }
layer() { echo "/var/lib/docker/overlay2/$(cat "/var/lib/docker/image/overlay2/layerdb/sha256/$1/cache-id")/diff"; }
