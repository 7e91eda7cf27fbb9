package api

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"os/user"
)

// DefaultAuthor returns HONE_AUTHOR, or else the login name.
func DefaultAuthor() string {
	if name := cmp.Or(os.Getenv("HONE_AUTHOR"), os.Getenv("USER")); name != "" {
		return name
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return ""
}

// SetAuthor makes a new client state an author with its requests, for the audit log of a server without tokens. A client
// with a Hone token stays as it is: the token names its author, and needs the client's own transport to reach other
// nodes.
func (c *Client) SetAuthor(name string) {
	if !IsToken(c.Token) {
		c.HTTP.Transport = &authorTransport{next: c.HTTP.Transport, author: name}
	}
}

type authorTransport struct {
	next   http.RoundTripper
	author string
}

func (t *authorTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Hone-Author", url.PathEscape(t.author))
	return t.next.RoundTrip(r)
}
