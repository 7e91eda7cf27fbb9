package warm

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"

	"hone/gpuworker/program/child"
	"hone/internal/supervisor"
	"hone/internal/wait"
)

// Process is the shell that executes the calls of a slot.
type Process struct {
	// Group is its process group.
	Group int
	// Exited is closed when it has ended.
	Exited <-chan struct{}
}

// slot has the folder and the server of one process.
type slot struct {
	Process
	dir    string
	server *supervisor.Process // nil before the first warm call
	served *report             // has the imports of that server
}

func (s *slot) reportDir() string { return filepath.Join(s.dir, "reports") }

func (s *Starter) slotOf(p Process) (*slot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if known := s.slots[p]; known != nil {
		return known, nil
	}
	maps.DeleteFunc(s.slots, func(_ Process, old *slot) bool { return wait.Closed(old.Exited) && os.RemoveAll(old.dir) == nil })

	dir, err := os.MkdirTemp(s.dir, "slot")
	if err != nil {
		return nil, err
	}
	s.slots[p] = &slot{Process: p, dir: dir}
	return s.slots[p], os.Mkdir(s.slots[p].reportDir(), 0o700)
}

// startServer starts a slot's server, unless it has one with these imports. Clients can connect at once.
func (s *Starter) startServer(slot *slot, served *report) error {
	if slot.served == served {
		return nil
	}
	slot.stopServer()

	// The server is in no view, so it works in an empty folder, where an import can harm no file of the project.
	workDir := filepath.Join(slot.dir, "empty")
	imports := filepath.Join(slot.dir, "imports")
	err := os.MkdirAll(workDir, 0o700)
	if err == nil {
		err = os.WriteFile(imports, []byte(strings.Join(served.imports, "\n")), 0o600)
	}
	if err == nil {
		err = os.RemoveAll(filepath.Join(slot.dir, "socket"))
	}
	if err != nil {
		return err
	}
	listener, err := listen(slot.dir)
	if err != nil {
		return err
	}
	defer listener.Close()

	launcher := filepath.Join(s.pythonDir(), "hone_warm", "launcher.py")
	cmd := child.Command(context.Background(), served.python, "-I", "-S", launcher, imports)
	cmd.Dir = workDir
	cmd.ExtraFiles = []*os.File{listener}
	if _, err := cmd.StdinPipe(); err != nil { // open until the server is gone, or until this process dies
		return err
	}
	server, err := supervisor.Start(cmd, slot.Group)
	if err != nil {
		return err
	}

	slot.server = server
	slot.served = served

	// What a call has started may serve later calls, so it outlives a server that is replaced.
	s.servers.Go(func() { server.Wait() }) // a client reports an early end
	go func() {
		<-slot.Exited
		server.Close()
	}()
	return nil
}

func (s *slot) stopServer() {
	if s.server != nil {
		s.server.Kill()
	}
}

// listen creates the socket in a folder, whose own path may be too long for an address.
func listen(dir string) (*os.File, error) {
	folder, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer folder.Close()

	listener, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: fmt.Sprintf("/proc/self/fd/%d/socket", folder.Fd())})
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	listener.SetUnlinkOnClose(false)
	return listener.File()
}
