// Command app is a web application that keeps rows in the Redis servers that DATABASES lists.
package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

var (
	build     = "BUILD"
	databases = strings.Fields(os.Getenv("DATABASES"))
	unready   atomic.Bool
)

func main() {
	if len(os.Args) > 3 && os.Args[1] == "get" {
		fmt.Print(get(os.Args[2], os.Args[3]))
		return
	}
	if len(os.Args) > 1 {
		seed()
		return
	}
	if os.Getenv("EXIT_ON_LOSS") == "true" {
		for _, db := range databases {
			exitOnLoss(db)
		}
	}
	http.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { answer(w, "GET rows") })
	http.HandleFunc("/add/{row}", func(w http.ResponseWriter, r *http.Request) { answer(w, "APPEND rows ,"+r.PathValue("row")) })
	http.HandleFunc("/crash-databases", func(w http.ResponseWriter, _ *http.Request) { answer(w, "SHUTDOWN") })
	http.HandleFunc("/crash", func(http.ResponseWriter, *http.Request) { os.Exit(1) })
	http.HandleFunc("/unready", func(http.ResponseWriter, *http.Request) { unready.Store(true) })
	http.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) {
		if unready.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	panic(http.ListenAndServe(":8080", nil))
}

// get returns the response to one request, or why there is none.
func get(url, timeout string) string {
	limit, _ := time.ParseDuration(timeout)
	response, err := (&http.Client{Timeout: limit}).Get(url)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func seed() {
	for _, db := range databases {
		for send(db, "SET rows seed-of-"+build) != "+OK" {
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// exitOnLoss waits for a database, and then ends the process when the connection breaks.
func exitOnLoss(db string) {
	for {
		conn, err := net.DialTimeout("tcp", db+":6379", time.Second)
		if err != nil {
			time.Sleep(200 * time.Millisecond)
			continue
		}
		go func() {
			_, err := conn.Read(make([]byte, 1))
			fmt.Println("lost", db, err)
			os.Exit(1)
		}()
		return
	}
}

func answer(w http.ResponseWriter, command string) {
	words := []string{build}
	for _, db := range databases {
		words = append(words, send(db, command))
	}
	fmt.Fprint(w, strings.Join(words, " "))
}

// send resolves the name and connects each time, and gives up before the resolver would retry.
func send(db, command string) string {
	conn, err := net.DialTimeout("tcp", db+":6379", 4*time.Second)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s\r\n", command)
	lines := bufio.NewScanner(conn)
	if lines.Scan() && strings.HasPrefix(lines.Text(), "$") && lines.Text() != "$-1" {
		lines.Scan()
	}
	return lines.Text()
}
