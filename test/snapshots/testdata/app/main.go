// Command app is the workload of the suite: a web server, a webhook if it has keys, and a writer if it has a volume.
package main

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

func main() {
	state := ""
	if _, err := os.Stat("/data"); err == nil {
		state = write()
	}
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, state) })
	http.HandleFunc("/files", func(w http.ResponseWriter, _ *http.Request) {
		found, _ := filepath.Glob("/files/*/*")
		fmt.Fprint(w, found)
	})
	http.HandleFunc("/admit", admit)
	go http.ListenAndServeTLS(":8443", "/keys/tls.crt", "/keys/tls.key", nil)
	panic(http.ListenAndServe(":8080", nil))
}

// admit refuses objects by the name "bad".
func admit(w http.ResponseWriter, r *http.Request) {
	var review struct{ Request struct{ UID, Name string } }
	json.NewDecoder(r.Body).Decode(&review)
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"uid": %q, "allowed": %t}}`,
		review.Request.UID, review.Request.Name != "bad")
}

// write gives the volume an ID unless it has one, and keeps two files equally long, with a large one between
// them. In a copy that was made meanwhile they differ.
func write() string {
	id, err := os.ReadFile("/data/id")
	if err != nil {
		id = []byte(rand.Text())
		if err := errors.Join(os.WriteFile("/data/id", id, 0o600), os.WriteFile("/data/large", make([]byte, 20<<20), 0o600)); err != nil {
			panic(err)
		}
	}
	first, _ := os.Create("/data/a-" + rand.Text())
	last, _ := os.Create(strings.Replace(first.Name(), "/a-", "/z-", 1))
	earlier, _ := filepath.Glob("/data/a-*")
	for _, name := range earlier {
		a, _ := os.ReadFile(name)
		z, _ := os.ReadFile(strings.Replace(name, "/a-", "/z-", 1))
		if ahead := len(a) - len(z); ahead != 0 && ahead != 1 {
			return "torn"
		}
	}
	go func() {
		for range time.Tick(10 * time.Millisecond) {
			first.WriteString(".")
			last.WriteString(".")
		}
	}()
	return string(id)
}
