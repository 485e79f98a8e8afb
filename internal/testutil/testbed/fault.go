package testbed

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Kind is a way in which a server misbehaves.
type Kind string

// Kinds of fault. Stall, Truncate and Corrupt always occur at the file's midpoint, even for Range
// requests, so that a client cannot avoid them by resuming the download.
const (
	Stall       Kind = "stall"    // stops sending and keeps the connection open
	Truncate    Kind = "truncate" // closes the connection
	Corrupt     Kind = "corrupt"  // changes one byte
	Redirect    Kind = "redirect" // redirects to the same URL; loops if the fault is persistent
	RateLimit   Kind = "429"
	Unavailable Kind = "503"
	NotFound    Kind = "404"
)

// Kinds of fault that only a Proxy applies.
const (
	Refuse    Kind = "refuse"    // refuses the connection
	Handshake Kind = "handshake" // closes the connection before the TLS handshake
)

// Kinds lists every Kind that affects a request.
var Kinds = []Kind{Stall, Truncate, Corrupt, Redirect, RateLimit, Unavailable, NotFound}

func (k Kind) inBody() bool { return k == Stall || k == Truncate || k == Corrupt }

func (k Kind) inConnection() bool { return k == Refuse || k == Handshake }

func (k Kind) inStatus() bool { return !k.inBody() && !k.inConnection() }

// Always is the value of Fault.Count for a fault that never expires.
const Always = -1

// Fault describes a failure to inject. It affects the next Count requests whose path matches Path.
type Fault struct {
	Kind  Kind
	Count int
	Path  *regexp.Regexp
}

// ParseFault parses KIND:COUNT:REGEXP, where COUNT is a number or "always".
func ParseFault(text string) (Fault, error) {
	fields := strings.SplitN(text, ":", 3)
	if len(fields) != 3 || !slices.Contains(Kinds, Kind(fields[0])) {
		return Fault{}, fmt.Errorf("invalid fault %q: must be KIND:COUNT:REGEXP, where KIND is one of %v", text, Kinds)
	}
	f := Fault{Kind: Kind(fields[0]), Count: Always}
	var err error
	if fields[1] != "always" {
		f.Count, err = strconv.Atoi(fields[1])
		if err != nil || f.Count < 1 {
			return Fault{}, fmt.Errorf(`invalid fault %q: COUNT must be a positive number or "always"`, text)
		}
	}
	if f.Path, err = regexp.Compile(fields[2]); err != nil {
		return Fault{}, fmt.Errorf("invalid fault %q: %w", text, err)
	}
	return f, nil
}

// Inject adds a fault.
func (s *Server) Inject(f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = append(s.faults, &f)
}

// Heal removes all faults. It returns the faults that were still active.
func (s *Server) Heal() (left []Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		if f.Count != 0 {
			left = append(left, *f)
		}
	}
	s.faults = nil
	return left
}

// take finds a fault that matches the path and has a wanted kind, decrements its count and returns
// its kind. It returns "" if no fault matches.
func (s *Server) take(path string, wanted func(Kind) bool) Kind {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		if f.Count != 0 && wanted(f.Kind) && f.Path.MatchString(path) {
			f.Count = max(f.Count-1, Always)
			return f.Kind
		}
	}
	return ""
}

// refuse answers the request with an error or a redirect if an injected fault matches the request.
// It reports whether a fault matched.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request) bool {
	switch s.take(r.URL.Path, Kind.inStatus) {
	case Redirect:
		http.Redirect(w, r, r.URL.RequestURI(), http.StatusFound)
	case RateLimit:
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	case Unavailable:
		w.WriteHeader(http.StatusServiceUnavailable)
	case NotFound:
		w.WriteHeader(http.StatusNotFound)
	default:
		return false
	}
	return true
}

// response is a ResponseWriter that counts the body's bytes and injects a fault into the body.
type response struct {
	http.ResponseWriter
	server  *Server
	request *http.Request
	fault   Kind
	intact  int64 // bytes left before the fault
}

func (r *response) WriteHeader(status int) {
	var start, end, size int64
	var err error
	if status == http.StatusPartialContent {
		_, err = fmt.Sscanf(r.Header().Get("Content-Range"), "bytes %d-%d/%d", &start, &end, &size)
	} else {
		size, err = strconv.ParseInt(r.Header().Get("Content-Length"), 10, 64)
	}
	if err == nil && status < http.StatusMultipleChoices {
		r.fault, r.intact = r.server.take(r.request.URL.Path, Kind.inBody), max(size/2-start, 0)
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(p []byte) (int, error) {
	if r.fault == "" || int64(len(p)) <= r.intact {
		r.intact -= int64(len(p))
		return r.send(p)
	}
	if r.fault == Corrupt {
		p = slices.Clone(p)
		p[r.intact] ^= 1
		r.fault = ""
		return r.send(p)
	}
	// The connection is dropped below, so these errors do not matter.
	_, _ = r.send(p[:r.intact])
	_ = http.NewResponseController(r.ResponseWriter).Flush()
	if r.fault == Stall {
		<-r.request.Context().Done()
	}
	panic(http.ErrAbortHandler)
}

func (r *response) send(p []byte) (int, error) {
	// Update the byte count before writing, so that it is correct when the client receives the data.
	r.server.served.Add(int64(len(p)))
	return r.ResponseWriter.Write(p)
}
