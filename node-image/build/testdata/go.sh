#!/bin/sh
# A go command for tests: "builds" binaries that contain their package's name.
echo "$*" >> "$FAKE_DIR/go.log"
echo "$1 GOTOOLCHAIN=$GOTOOLCHAIN GOPROXY=$GOPROXY GOOS=$GOOS" >> "$FAKE_DIR/go-env.log"
goroot=$FAKE_DIR/goroot
case $GOTOOLCHAIN in go1*) # downloads the toolchain unless it is in the module cache
  goroot=$FAKE_DIR/modules/$GOTOOLCHAIN
  if [ ! -d "$goroot" ] && [ "$GOPROXY" = off ]; then echo "go: toolchain not available" >&2; exit 1; fi ;;
esac
[ -d "$goroot" ] || mkdir -p "$goroot"
if [ "$1" != env ] && [ -e "$FAKE_DIR/go.fails" ]; then cat "$FAKE_DIR/go.fails" >&2; exit 1; fi
case $1 in
env)
  case $2 in
  GOVERSION) read -r version < "$FAKE_DIR/go.version"; echo "$version" ;;
  GOTOOLCHAIN) echo "${GOTOOLCHAIN:-auto}" ;;
  -json) echo "{\"GOROOT\": \"$goroot\", \"GOMODCACHE\": \"$FAKE_DIR/modules\", \"GOCACHE\": \"$FAKE_DIR/gocache\"}" ;;
  esac ;;
list)
  case $* in
  *.Stale*) [ ! -e "$FAKE_DIR/go.stale" ] || cat "$FAKE_DIR/go.stale" ;;
  *-deps*kube-apiserver/app) printf '%s\n' "k8s.io/marked $FAKE_DIR/marked" "k8s.io/plain $FAKE_DIR/plain" ;;
  *) echo "$FAKE_DIR/module" ;;
  esac ;;
run) # -mod=readonly GENERATOR -i PACKAGES -p PACKAGE -O FILE -o DIR ...
  mkdir -p "${11}/$7"
  echo "schema of $5" > "${11}/$7/$9.go" ;;
test) # -c -o BINARY ... PACKAGE
  out=$4
  for p; do :; done
  echo "$p" > "$out" ;;
build)
  case $* in *-toolexec=*) echo "the patched compiler crashed" >&2; exit 1 ;; esac
  mkdir "$GOTMPDIR/go-build1" # like a go command that is killed before it cleans up
  out=$3
  shift 3
  for p; do
    case $p in
    -overlay=*) cp -R "$(dirname "${p#-overlay=}")/source" "$FAKE_DIR/overlaid" ;;
    -*) ;;
    */v[0-9]) echo "$p" > "$out$(basename "$(dirname "$p")")" ;;
    *) echo "$p" > "$out${p##*/}" ;;
    esac
  done ;;
esac
