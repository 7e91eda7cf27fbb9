package httpapi

import "net/http"

// What the tests from outside know of the inside.
const (
	MaxDocument    = maxDocument
	MaxWait        = maxWait
	SearchPatience = leaderTimeout
	TarType        = tarType
)

// RelayBy has nodes reach the one that leads by something else than the network.
func RelayBy(by http.RoundTripper) { relaying = by }
