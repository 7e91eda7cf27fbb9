// Package author tells a server without tokens who makes a change, for its audit log.
package author

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"os/user"

	"hone/api"
)

// Default returns HONE_AUTHOR, or else the login name.
func Default() string {
	if name := cmp.Or(os.Getenv("HONE_AUTHOR"), os.Getenv("USER")); name != "" {
		return name
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return ""
}

// Set makes a new client state an author with its requests. A client with a Hone token stays as it is: the token names
// its author, and needs the client's own transport to reach other nodes.
func Set(client *api.Client, name string) {
	if !api.IsToken(client.Token) {
		client.HTTP.Transport = &transport{next: client.HTTP.Transport, author: name}
	}
}

type transport struct {
	next   http.RoundTripper
	author string
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Hone-Author", url.PathEscape(t.author))
	return t.next.RoundTrip(r)
}
