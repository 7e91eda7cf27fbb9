package testbed

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"hone/api"
)

// Node is one server process.
type Node struct {
	Name, URL string
	// token is the nodes' own token, or "" without TLS.
	token   string
	Command []string
	Log     *os.File
	Process *exec.Cmd
	// Exited is closed when the process has ended.
	Exited chan struct{}
}

// StartTimeout is the timeout for a node to start or catch up.
const StartTimeout = time.Minute

// Start starts or restarts the process and waits until it responds.
func (n *Node) Start(ctx context.Context) error {
	n.Process = exec.Command(n.Command[0], n.Command[1:]...)
	n.Process.Stdout = n.Log
	n.Process.Stderr = n.Log
	n.Exited = make(chan struct{})
	if err := n.Process.Start(); err != nil {
		close(n.Exited) // so that stop does not wait for the process
		return fmt.Errorf("start %s: %w", n.Name, err)
	}

	go func(process *exec.Cmd, exited chan struct{}) {
		_ = process.Wait() // the log says why
		close(exited)
	}(n.Process, n.Exited)

	client := ClientOf(n)
	return WaitUntil(ctx, StartTimeout, n.Name+" answers", func() bool {
		info, err := client.Node(ctx)
		return err == nil && (info.Role == "leader" || info.Role == "follower")
	})
}

// Kill sends SIGKILL and waits for the process to exit.
func (n *Node) Kill() {
	_ = n.Process.Process.Kill() // it may have exited already
	<-n.Exited
}

// ClientOf returns a client that tries one node once.
func ClientOf(n *Node) *api.Client {
	client := api.NewWithToken(n.URL, n.token)
	client.Patience = 0
	return client
}

// operatorToken waits for the token that a secure server writes into its data directory at its first start.
func operatorToken(ctx context.Context, data string) (token string, err error) {
	err = WaitUntil(ctx, StartTimeout, "the server writes its operator's token", func() bool {
		text, _ := os.ReadFile(filepath.Join(data, "operator.token")) // missing until then
		token = strings.TrimSpace(string(text))
		return token != ""
	})
	return token, err
}

// FreePorts returns two unused addresses.
func FreePorts() (http, peer string, err error) {
	first, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", "", err
	}
	defer first.Close()

	second, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", "", err
	}
	defer second.Close()
	return first.Addr().String(), second.Addr().String(), nil
}

// WaitUntil polls a condition until it is true or the timeout expires.
func WaitUntil(ctx context.Context, timeout time.Duration, description string, condition func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !condition() {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: not within %v", description, timeout)
		}
	}
	return nil
}
