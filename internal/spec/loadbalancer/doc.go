// Package loadbalancer configures and controls the load balancer that exposes a cluster's API to
// the host. There are several implementations; haproxy (2.6 or newer) also forwards host ports to
// Services.
//
// Backends are checked with GET /readyz over TLS. A TCP check would miss a frozen node or an API
// server that is shutting down. Sessions to a failed backend are closed, since an HTTP/2 client
// would take 45 seconds to notice the failure. This happens only if another backend is ready: on an
// overloaded host, all of them can fail their checks at once.
package loadbalancer
