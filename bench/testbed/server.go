package testbed

import (
	"context"
	"net/http"
	"os"
	"os/exec"

	"hone/api"
)

// Server is a single server, for benchmarks that post and query rows.
type Server struct {
	Client *api.Client
	URL    string
	Node   *Node
}

// StartServer starts a server that has the space of [SpaceDocument].
func StartServer(ctx context.Context, binary, data string, secure bool) (_ *Server, err error) {
	address, _, err := FreePorts()
	if err != nil {
		return nil, err
	}

	server := exec.CommandContext(ctx, binary, "serve", "--data", data, "--listen", address)
	if secure {
		server.Args = append(server.Args, "--secure")
	}

	server.Stderr = os.Stderr
	server.Cancel = func() error { return server.Process.Signal(os.Interrupt) }
	if err := server.Start(); err != nil {
		return nil, err
	}

	s := &Server{Node: &Node{Name: "the server", Process: server, Log: os.Stderr}}
	defer func() {
		if err != nil {
			s.Stop()
		}
	}()

	var token string
	if secure {
		token, err = operatorToken(ctx, data)
		if err != nil {
			return nil, err
		}
	}

	s.Client = api.NewWithToken(address, token)
	s.URL = s.Client.Servers.String()
	if t, ok := s.Client.HTTP.Transport.(*http.Transport); ok { // real training jobs reuse their connections
		t.MaxIdleConns = 1000
		t.MaxIdleConnsPerHost = 1000
	}
	_, err = s.Client.PutSpace(ctx, SpaceDocument())
	return s, err
}

// Stop shuts the server down gracefully.
func (s *Server) Stop() {
	_ = s.Node.Process.Process.Signal(os.Interrupt)
	_ = s.Node.Process.Wait() // it was interrupted above
}
