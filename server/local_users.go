package server

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"hone/api"
	"hone/coordinator/replica"
	"hone/internal/sameuser"
)

// excludeOtherUsers limits a server without tokens, which listens on loopback, to its own user and to root (C33).
func (p *process) excludeOtherUsers(peers *replica.Peers, log *slog.Logger) {
	p.isSingleUser = true
	restrict := func(listener net.Listener, refusal string) net.Listener {
		restricted, err := sameuser.Restrict(listener, refusal)
		if err != nil {
			log.Warn("every user of this machine has full access; to require tokens, pass --secure", "error", err)
			p.isSingleUser = false
			return listener
		}
		return restricted
	}

	p.listener = restrict(p.listener, otherUserResponse())
	if p.flightListener != nil {
		p.flightListener = restrict(p.flightListener, "")
	}
	if peers != nil && peers.Certificates == nil {
		peers.Listener = restrict(peers.Listener, "")
	}
}

// otherUserResponse returns the HTTP response to another user's connection.
func otherUserResponse() string {
	body, _ := json.Marshal(api.NewProblem(http.StatusForbidden, "this server belongs to another user of this machine. "+
		"To share it, that user starts hone serve with --secure, and creates a token for you")) // a problem always marshals
	return fmt.Sprintf("HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
		api.ProblemType, len(body), body)
}
