// Command carry compiles kluster's in-node binaries for a release build to embed:
//
//	go run ./hack/carry -o DIR [-arch amd64,arm64] [NAME...]
//	make build OVERLAY=DIR/overlay.json
//
// Run it from the repository root. Without names it compiles all binaries. The uncompressed
// binaries are written to DIR/ARCH/NAME.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/kluster-project/kluster/internal/base/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
)

func main() {
	out := flag.String("o", "", "output `directory`")
	archs := flag.String("arch", "amd64,arm64", "comma-separated node architectures")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, *out, strings.Split(*archs, ","), flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "carry:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out string, archs, names []string) error {
	if out == "" {
		return errors.New("-o is required")
	}
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	cacheDir := os.Getenv("KLUSTER_CACHE")
	release, err := cache.UseCache(ctx, cacheDir)
	if err != nil {
		return err
	}
	defer release()
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for _, arch := range archs {
		binaries, err := build.CompileOwn(ctx, names, build.Options{CacheDir: cacheDir, Arch: arch})
		if err != nil {
			return err
		}
		for name, file := range binaries {
			if err := store(file, filepath.Join(out, arch), name); err != nil {
				return err
			}
			overlay.Replace[filepath.Join("node-image", "build", build.CarriedFile(arch, name))] = filepath.Join(out, arch, name+".zst")
		}
	}
	return nodeimage.WriteFiles(out, map[string][]byte{"overlay.json": encode.JSON(overlay)})
}

func store(file, dir, name string) error {
	plain, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBetterCompression))
	if err != nil {
		return err
	}
	defer z.Close()
	return nodeimage.WriteFiles(dir, map[string][]byte{name: plain, name + ".zst": z.EncodeAll(plain, nil)})
}
