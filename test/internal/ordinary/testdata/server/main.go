// Command server is every container of the workload table. Without a subcommand it is a web server,
// whose flags select its habits.
package main

import (
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	dataDir   = flag.String("data", "", "directory that stores the rows")
	private   = flag.Bool("private", false, "refuse a data directory that other users can access")
	delay     = flag.Duration("delay", 0, "time until the server listens, or the report is printed")
	database  = flag.String("database", "", "host whose loss ends the process")
	config    = flag.String("config", "", "file that is read once, and is part of the answer")
	advertise = flag.String("advertise", "", "file that must hold the pod's IP")
	caFile    = flag.String("ca", "", "file that must hold the published CA")
	configMap = flag.String("configmap", "webhook", "ConfigMap that holds the published CA")
	join      = flag.Bool("join", false, "add a file beside the one that holds the pod's IP")
	render    = flag.Bool("render", false, "write the file that holds the pod's IP")
	dated     = flag.Bool("dated", false, "add the time to that file")
	unpackTo  = flag.String("unpack", "", "directory that gets a file with an old modification time")
	cacheFile = flag.String("cache", "", "file that holds the cache, instead of memory")
	model     = flag.String("download", "", "file that is created with 257 MiB")
	copyTo    = flag.String("copy-to", "", "directory that gets a copy of the build, unless it has one")
	logFile   = flag.String("log", "", "file that gets a line for each request")
	chatty    = flag.Bool("chatty", false, "also log a line every second")
	pidFile   = flag.String("pid", "", "file that holds the process ID")
	heartbeat = flag.String("heartbeat", "", "file that is rewritten every two seconds")
	standby   = flag.Bool("standby", false, "fail the readiness probe")
	lease     = flag.String("lease", "", "Lease that is renewed every two seconds")
	chroot    = flag.Duration("chroot-after", 0, "time after which the server needs the capability SYS_CHROOT")
)

// client resolves the name and connects for each request.
var client = &http.Client{Timeout: 4 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func main() {
	flag.Parse()
	if *unpackTo != "" {
		write(filepath.Join(*unpackTo, "build"), read("/build"))
		check(os.Chtimes(filepath.Join(*unpackTo, "build"), time.Unix(1, 0), time.Unix(1, 0)))
	}
	switch flag.Arg(0) {
	case "":
		serve()
	case "clone":
		clone(flag.Arg(1))
	case "write-address":
		writeAddress(flag.Arg(1))
	case "await":
		await(flag.Arg(1))
	case "apply":
		check(apply(flag.Arg(1), flag.Arg(2)))
	case "initdb":
		appendTo(filepath.Join(flag.Arg(1), "rows"), "")
		check(os.Chtimes(filepath.Join(flag.Arg(1), "rows"), time.Now(), time.Now()))
	case "certify":
		certify(flag.Arg(1))
	case "report":
		time.Sleep(*delay)
		fmt.Println(read("/build"))
	default:
		check(fmt.Errorf("unknown subcommand %q", flag.Arg(0)))
	}
}

func serve() {
	greeting := start()
	var cached atomic.Bool
	http.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) {
		logLine("GET / from " + r.RemoteAddr)
		fmt.Fprint(w, greeting, state())
		if _, err := os.Stat(*cacheFile); err == nil || cached.Load() {
			fmt.Fprint(w, " cached")
		}
	})
	http.HandleFunc("/seed", func(http.ResponseWriter, *http.Request) { write(rowsFile(), "seed") })
	http.HandleFunc("/add", func(http.ResponseWriter, *http.Request) { appendTo(rowsFile(), ",row") })
	http.HandleFunc("/cache", func(http.ResponseWriter, *http.Request) {
		if *cacheFile == "" {
			cached.Store(true)
			return
		}
		write(*cacheFile, "page")
	})
	http.HandleFunc("/crash", func(http.ResponseWriter, *http.Request) { os.Exit(1) })
	http.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) {
		if *standby {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	time.Sleep(*delay)
	check(http.ListenAndServe(":8080", nil))
}

// start does the work of an entrypoint, and returns the part of the answer that is fixed from then on.
func start() string {
	greeting := "build=" + installedBuild()
	if *config != "" {
		greeting += " config=" + read(*config)
	}
	if *render {
		writeAddress(*advertise)
	}
	if *model != "" {
		download(*model)
	}
	if *advertise != "" {
		greeting += " address=" + advertised()
	}
	if *dataDir != "" {
		check(os.MkdirAll(*dataDir, 0o700))
		appendTo(rowsFile(), "")
	}
	if *pidFile != "" {
		write(*pidFile, strconv.Itoa(os.Getpid()))
	}
	if *heartbeat != "" {
		go every(2*time.Second, func() { write(*heartbeat, time.Now().String()) })
	}
	if *chatty {
		go every(time.Second, func() { logLine("idle") })
	}
	if *database != "" {
		go exitOnLoss(connect(*database))
	}
	if *lease != "" {
		go every(2*time.Second, renewLease)
	}
	if *chroot > 0 {
		time.AfterFunc(*chroot, func() { check(os.NewSyscallError("chroot", syscall.Chroot("/"))) })
	}
	return greeting
}

// renewLease ignores errors, so that the server outlives a restart of the API server.
func renewLease() {
	const object = `{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": %q},
		"spec": {"holderIdentity": "%s_1", "leaseDurationSeconds": 15, "renewTime": %q}}`
	host, _ := os.Hostname()
	path := "/apis/coordination.k8s.io/v1/namespaces/" + read(account+"namespace") + "/leases/" + *lease
	now := time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
	_ = apply(path+"?fieldManager=server&force=true", fmt.Sprintf(object, *lease, host, now))
}

func installedBuild() string {
	if *copyTo == "" {
		return read("/build")
	}
	installed := filepath.Join(*copyTo, "build")
	if _, err := os.Stat(installed); err != nil {
		write(installed, read("/build"))
	}
	return read(installed)
}

// spelledAddress returns the pod's IP with dots, with dashes and in hexadecimal.
func spelledAddress() string {
	ip := netip.MustParseAddr(os.Getenv("POD_IP"))
	return fmt.Sprintf("%s %s.pod %x\n", ip, strings.ReplaceAll(ip.String(), ".", "-"), ip.AsSlice())
}

func writeAddress(file string) {
	text := spelledAddress()
	if *dated {
		text += time.Now().Format(time.StampNano)
	}
	write(file, text)
}

func advertised() string {
	if *join { // the server's own file makes the volume more than the init container's output
		write(filepath.Join(filepath.Dir(*advertise), "member"), "joined")
	}
	if address := read(*advertise); !strings.HasPrefix(address, spelledAddress()) {
		return address + ", which is not the pod's"
	}
	return "own"
}

func download(file string) {
	f, err := os.Create(file)
	check(err)
	check(syscall.Fallocate(int(f.Fd()), 0, 0, 257<<20))
	check(f.Close())
}

// state returns the part of the answer that is read for each request.
func state() string {
	if *caFile != "" {
		return " ca=" + publishedCA()
	}
	if *database != "" {
		answer, err := get("http://" + *database + "/")
		if err != nil {
			answer = err.Error()
		}
		return " database=(" + answer + ")"
	}
	if *dataDir == "" {
		return ""
	}
	info, err := os.Stat(*dataDir)
	check(err)
	if *private && info.Mode().Perm() != 0o700 {
		return fmt.Sprintf(" refuses a data directory with mode %#o", info.Mode().Perm())
	}
	return " rows=" + read(rowsFile())
}

func caPath() string {
	return "/api/v1/namespaces/" + read(account+"namespace") + "/configmaps/" + *configMap
}

func certify(file string) {
	const object = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": %q}, "data": {"ca": %q}}`
	write(file, rand.Text())
	check(apply(caPath()+"?fieldManager=server&force=true", fmt.Sprintf(object, *configMap, read(file))))
}

func publishedCA() string {
	object, err := callAPI(http.MethodGet, caPath(), "")
	if err != nil || !strings.Contains(object, read(*caFile)) {
		return fmt.Sprint("not the published one: ", err)
	}
	return "published"
}

func rowsFile() string { return filepath.Join(*dataDir, "rows") }

func connect(host string) net.Conn {
	for {
		conn, err := net.DialTimeout("tcp", host+":80", time.Second)
		if err == nil {
			return conn
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func exitOnLoss(conn net.Conn) {
	_, err := conn.Read(make([]byte, 1))
	check(fmt.Errorf("lost the database: %w", err))
}

// clone needs an empty directory, as "git clone" does.
func clone(dir string) {
	entries, err := os.ReadDir(dir)
	check(err)
	if len(entries) > 0 {
		check(fmt.Errorf("cannot clone into %s: it is not empty", dir))
	}
	write(filepath.Join(dir, "site", "index"), "cloned")
}

func await(url string) {
	for {
		if _, err := get(url); err == nil {
			return
		}
		time.Sleep(500 * time.Millisecond)
	}
}

const account = "/var/run/secrets/kubernetes.io/serviceaccount/"

// apply installs an object with a server-side apply, as a GitOps controller does.
func apply(path, object string) error {
	_, err := callAPI(http.MethodPatch, path, object)
	return err
}

func callAPI(method, path, object string) (string, error) {
	check(os.Setenv("SSL_CERT_FILE", account+"ca.crt"))
	server := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	request, err := http.NewRequest(method, "https://"+server+path, strings.NewReader(object))
	check(err)
	request.Header.Set("Authorization", "Bearer "+read(account+"token"))
	request.Header.Set("Content-Type", "application/apply-patch+yaml")
	return bodyOf(client.Do(request))
}

func get(url string) (string, error) { return bodyOf(client.Get(url)) }

func bodyOf(response *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

func every(interval time.Duration, do func()) {
	for {
		do()
		time.Sleep(interval)
	}
}

func logLine(text string) {
	if *logFile != "" {
		appendTo(*logFile, time.Now().Format(time.RFC3339)+" "+text+"\n")
	}
}

func read(file string) string {
	content, err := os.ReadFile(file)
	check(err)
	return string(content)
}

func write(file, text string) { store(file, text, os.O_TRUNC) }

func appendTo(file, text string) { store(file, text, os.O_APPEND) }

func store(file, text string, mode int) {
	check(os.MkdirAll(filepath.Dir(file), 0o755))
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|mode, 0o600)
	check(err)
	_, err = f.WriteString(text)
	check(err)
	check(f.Close())
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
