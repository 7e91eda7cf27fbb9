package api

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"hone/loop"
)

const (
	// maxHops bounds the redirects that one request follows.
	maxHops = 5
	// maxDiscovered bounds the number of servers discovered through redirects.
	maxDiscovered = 8
)

// Servers is a client's list of cluster nodes: the configured ones, and the leaders discovered through redirects.
// Turn, Answered and Failed implement failover. All methods are safe for concurrent use.
type Servers struct {
	configured []string
	// basicAuth maps each server whose URL had a user to its Authorization header.
	basicAuth map[string]string

	mu sync.Mutex
	// known lists the configured servers, then the discovered ones, oldest first.
	known []string
	// first is the index of the server to try first: the one that responded last.
	first int
}

// NewServers parses a comma-separated list of URLs, e.g. "http://n1:7070,https://ann:secret@n2". The default scheme
// is http, and "" means DefaultServer. An invalid URL causes a *loop.Error. Credentials are stripped from the URLs,
// so that they never appear in logs.
func NewServers(list string) (*Servers, error) {
	s := &Servers{basicAuth: make(map[string]string)}
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}

		server := entry
		if !strings.Contains(server, "://") {
			server = "http://" + server
		}

		u, err := url.Parse(server)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		if !isHTTP || u.Hostname() == "" || u.RawQuery+u.Fragment != "" {
			remedy := "e.g. " + DefaultServer + ", or a comma-separated list"
			if strings.Contains(list, "@") { // the invalid entry may be part of a password
				entry = redact(list)
				remedy += "; in a password write %2C for a comma, and percent-encode other reserved characters as %XX"
			}

			return nil, &loop.Error{
				Field:   "server",
				Problem: fmt.Sprintf("%q is not a server's URL", entry),
				Remedy:  remedy,
			}
		}

		// Keep the credentials apart from the URL.
		user := u.User
		u.User = nil
		server = strings.TrimRight(u.String(), "/")
		if slices.Contains(s.configured, server) {
			continue
		}

		s.configured = append(s.configured, server)
		if user != nil {
			password, _ := user.Password()
			s.basicAuth[server] = "Basic " + base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password))
		}
	}

	if len(s.configured) == 0 {
		s.configured = []string{DefaultServer}
	}
	s.known = slices.Clone(s.configured)
	return s, nil
}

// redact hides the users and passwords of any URLs in text, by dropping everything before the last @.
func redact(text string) string {
	at := strings.LastIndex(text, "@")
	if at < 0 {
		return text
	}
	return "..." + text[at:]
}

// Credentials returns the Authorization header for a server, or "". A redirect can point anywhere, so a server that was
// not configured gets the token only if the connection to it checks the pin: the hash that identifies the cluster's
// CA (C34).
func (c *Client) Credentials(server string) string {
	if user := c.Servers.basicAuth[server]; user != "" {
		return user
	}

	// c.pinned is the transport that checks the pin. The caller may have replaced it, and plain HTTP checks nothing.
	checksPin := c.pinnedTransport != nil && c.HTTP.Transport == c.pinnedTransport &&
		strings.HasPrefix(server, "https://")
	token := strings.TrimSpace(c.Token)
	if token != "" && (checksPin || slices.Contains(c.Servers.configured, server)) {
		return "Bearer " + token
	}
	return ""
}

// String returns the configured list, without credentials.
func (s *Servers) String() string { return strings.Join(s.configured, ",") }

// Turn returns the servers in the order in which to try them, starting with the one that responded last.
func (s *Servers) Turn() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.known[s.first:], s.known[:s.first])
}

// Answered records that a server responded as the leader, or was reported to be the leader. It is tried first from
// now on, and added to the list if it is new.
func (s *Servers) Answered(server string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if i := slices.Index(s.known, server); i >= 0 {
		s.first = i
		return
	}

	// If the list is full, evict the oldest discovered server.
	if len(s.known) == len(s.configured)+maxDiscovered {
		s.known = slices.Delete(s.known, len(s.configured), len(s.configured)+1)
	}
	s.known = append(s.known, server)
	s.first = len(s.known) - 1
}

// Failed records that a server did not respond, or not as the leader. The next server is tried first from now on. A
// discovered server is removed from the list.
func (s *Servers) Failed(server string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	i := slices.Index(s.known, server)
	if i < 0 {
		return
	}

	// The discovered servers follow the configured ones. After a removal, first must keep pointing at the same server,
	// or at the next if that is the one removed.
	if i >= len(s.configured) {
		s.known = slices.Delete(s.known, i, i+1)
		if i < s.first {
			s.first--
		}
		s.first %= len(s.known)
	} else if i == s.first {
		s.first = (i + 1) % len(s.known)
	}
}

// Redirected returns the server that a 307 or 308 response redirects to, or "" for any other response. The request
// URL was server followed by target, its path and query. A node redirects only to the same target on the leader;
// any other redirect is an error.
func Redirected(resp *http.Response, server, target string) (to string, err error) {
	if resp.StatusCode != http.StatusTemporaryRedirect && resp.StatusCode != http.StatusPermanentRedirect {
		return "", nil
	}

	location := resp.Header.Get("Location")
	from, err := url.Parse(server + target)
	if err != nil {
		return "", fmt.Errorf("redirect from %s: %w", server, err)
	}

	u, err := from.Parse(location)
	if err != nil || location == "" || u.Hostname() == "" || u.User != nil {
		return "", fmt.Errorf("redirected to %q, which is not a valid URL", redact(location))
	}

	if u.Scheme != from.Scheme {
		return "", fmt.Errorf(
			"redirected to %s, which uses %s instead of %s: if that is intended, use that server's URL",
			location, u.Scheme, from.Scheme)
	}

	to, same := strings.CutSuffix(u.String(), target)
	if !same {
		return "", fmt.Errorf("redirected to %s, which has a different path or query", location)
	}
	return to, nil
}
