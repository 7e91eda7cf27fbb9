package httpapi

import "net/http"

// SearchPatience exposes leaderTimeout to the external tests.
const SearchPatience = leaderTimeout

// RelayBy replaces the transport that followers use to relay requests to the leader.
func RelayBy(by http.RoundTripper) { plainTransport = by }
