package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/internal/setup/upstreamtest"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:0", "`address` to listen on")
	arch := flag.String("arch", runtime.GOARCH, "`architecture` of the nodes")
	var faults []testbed.Fault
	flag.Func("fault", fmt.Sprintf("inject `KIND:COUNT:REGEXP` into requests whose path matches; KIND is one of %v, COUNT a number or \"always\"", testbed.Kinds), func(text string) error {
		fault, err := testbed.ParseFault(text)
		faults = append(faults, fault)
		return err
	})
	flag.Usage = func() {
		parts, _ := upstreamtest.Parts() // ignore the error here: run() reports it later
		fmt.Fprintf(os.Stderr, "usage: testbed [flags] [PART...]\nThe default node image is always served. Other parts: RUNTIME@VERSION, %s\n", strings.Join(parts, ", "))
		flag.PrintDefaults()
	}
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *listen, *arch, faults, flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "testbed:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, address, arch string, faults []testbed.Fault, parts []string) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer listener.Close()
	bed, err := upstreamtest.OpenFor(ctx, os.Stderr, arch, parts...)
	if err != nil {
		return err
	}
	defer bed.Close()
	for _, fault := range faults {
		bed.Inject(fault)
	}
	fmt.Println("export", strings.Join(bed.Env(listener.Addr()), " "))
	server := &http.Server{Handler: bed.Server}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	fmt.Fprintf(os.Stderr, "served %d bytes in %d requests\n", bed.Served(), len(bed.Requests()))
	return nil
}
