package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"hone/gpuworker/program/child"
	"hone/server"
)

// nodeVariable makes hone demo act as one of the demo's coordinators. Its value is the address to listen on.
const nodeVariable = "HONE_DEMO_NODE"

// anyPort lets the kernel choose a free port.
const anyPort = "127.0.0.1:0"

// node is a coordinator in a child process, which can be killed like a real one. It stops when its standard input is
// closed, and so also when the demo is killed.
type node struct {
	name, dir, lake, listen string

	url     string
	process *os.Process
	input   io.Closer
	// done is closed when the process has ended, with the result err.
	done chan struct{}
	err  error
}

// start starts the process, and waits until it serves. join lists the URLs of other nodes. Its log is a file beside
// its directory.
func (n *node) start(ctx context.Context, executable string, join []string) error {
	log, err := os.OpenFile(n.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()

	arguments := append([]string{"demo", n.name, n.dir, n.lake}, join...)
	command := child.Command(context.WithoutCancel(ctx), executable, arguments...)
	command.Env = append(command.Env, nodeVariable+"="+n.listen)
	command.Stderr = log
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	n.process = command.Process
	n.input = input

	// The process prints its URL when it is ready. If ctx ends first, it stops and closes its output.
	unregister := context.AfterFunc(ctx, func() { _ = input.Close() })
	line, readErr := bufio.NewReader(output).ReadString('\n')
	unregister()
	n.url = strings.TrimSpace(line)

	done := make(chan struct{})
	n.done = done
	go func() {
		n.err = command.Wait()
		close(done)
	}()

	if readErr != nil {
		return fmt.Errorf("coordinator %s did not start; see %s", n.name, n.logFile())
	}
	return nil
}

func (n *node) logFile() string { return n.dir + ".log" }

// kill ends the process as a power loss would, without a handover.
func (n *node) kill() error {
	err := n.process.Kill()
	<-n.done
	n.err = nil
	return err
}

// stop ends the process gracefully, if it was started.
func (n *node) stop() error {
	if n.done == nil {
		return nil
	}
	_ = n.input.Close() // it may be closed already
	<-n.done
	if n.err != nil {
		return fmt.Errorf("coordinator %s: %w; see %s", n.name, n.err, n.logFile())
	}
	return nil
}

// runNode is the main function of a node's process. The arguments are those that [node.start] passes.
func runNode(ctx context.Context, arguments []string) error {
	if len(arguments) < 3 {
		return errors.New("the demo's coordinator takes NAME DIR LAKE [URL ...]")
	}

	// Ctrl-C reaches this process too, but it must outlive the demo's workers and jobs.
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()

	return server.Run(ctx, server.Options{
		Dir:    arguments[1],
		Lake:   arguments[2],
		Listen: os.Getenv(nodeVariable),
		Peers:  server.PeerOptions{Node: arguments[0], Join: arguments[3:], Clustered: true, Listen: anyPort},
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
		Ready:  func(url string) { fmt.Println(url) },
	})
}
