package server

import (
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"hone/api"
	"hone/loop"
)

// A server tells callers that its gates are still loading. Then the same port serves requests.
func TestAnswerNotYet(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	begin := serveStarting(listener, nil, time.Millisecond)
	client := api.New(listener.Addr().String())
	client.Patience = 0
	if _, err := client.Status(t.Context()); !errors.Is(err, loop.ErrUnavailable) {
		t.Errorf("got %v", err)
	}

	// It lives, and is not ready yet.
	for path, want := range map[string]int{"/healthz": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
		answer, err := http.Get("http://" + listener.Addr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		if answer.Body.Close(); answer.StatusCode != want {
			t.Errorf("%s: %d, want %d", path, answer.StatusCode, want)
		}
	}

	begin()
	begin() // as a server does that could not start
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"node":"n1"}`) })}
	defer server.Close()

	go func() { _ = server.Serve(listener) }()
	if status, err := client.Status(t.Context()); err != nil || status.Node != "n1" {
		t.Errorf("%+v, %v", status, err)
	}
}
