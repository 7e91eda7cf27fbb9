package supervisor

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// Grace is the time between SIGTERM and SIGKILL for the descendants that a program has left.
const Grace = 5 * time.Second

const (
	// name is the first argument of a supervisor. The others are the program's process group, the number of the
	// connection's file descriptor, the program's path, and its arguments.
	name = "hone-supervisor"
	// ownBinary works even after an upgrade has replaced the file.
	ownBinary = "/proc/self/exe"
	// standardFiles counts standard input, output and error.
	standardFiles = 3
)

// Process is a running program.
type Process struct {
	// ID is that of the program, and not of its supervisor.
	ID  int
	cmd *exec.Cmd
	// connection is nil without a supervisor. It carries two numbers: the program's ID or a negated errno, and then its
	// wait status. In the other direction, any byte asks for the program to be killed.
	connection *os.File
}

// Start starts a command in a process group, or in a new one if group is 0. The command's standard streams must be
// files or nil. The caller calls Wait, and then Close.
func Start(cmd *exec.Cmd, group int) (*Process, error) {
	if _, err := os.Stat(ownBinary); err != nil || runtime.GOOS != "linux" {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: group}
		if err := cmd.Start(); err != nil {
			return nil, err
		}
		return &Process{ID: cmd.Process.Pid, cmd: cmd}, nil
	}

	own, other, err := socketPair()
	if err != nil {
		return nil, err
	}
	path := cmd.Path
	connectionNumber := standardFiles + len(cmd.ExtraFiles)
	cmd.Args = append([]string{name, strconv.Itoa(group), strconv.Itoa(connectionNumber), path}, cmd.Args...)
	cmd.Path = ownBinary
	cmd.ExtraFiles = append(cmd.ExtraFiles, other)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that it outlives a kill of the program's group
	err = cmd.Start()
	_ = other.Close()
	if err != nil {
		_ = own.Close()
		return nil, err
	}

	p := &Process{cmd: cmd, connection: own}
	p.ID, err = p.receive()
	if p.ID < 0 {
		err = syscall.Errno(-p.ID)
	}
	if p.ID <= 0 {
		p.Close()
		return nil, fmt.Errorf("%s: %w", path, cmp.Or[error](err, syscall.ESRCH))
	}
	return p, nil
}

// socketPair returns the ends of a connection, which other children do not inherit.
func socketPair() (own, other *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	_ = syscall.SetNonblock(ends[0], true) // otherwise Wait occupies a thread
	return os.NewFile(uintptr(ends[0]), name), os.NewFile(uintptr(ends[1]), name), nil
}

func (p *Process) receive() (int, error) {
	var number int32
	err := binary.Read(p.connection, binary.NativeEndian, &number)
	return int(number), err
}

// Wait waits until the program itself has exited. If someone has killed its supervisor, it counts as killed too.
func (p *Process) Wait() Status {
	if p.connection == nil {
		_ = p.cmd.Wait() // ProcessState has the result
		return Status{p.cmd.ProcessState.Sys().(syscall.WaitStatus)}
	}
	status, err := p.receive()
	if err != nil {
		status = int(syscall.SIGKILL)
	}
	return Status{syscall.WaitStatus(status)}
}

// Kill kills the program itself, unless it has exited.
func (p *Process) Kill() {
	if p.connection == nil {
		_ = p.cmd.Process.Kill()
		return
	}
	_, _ = p.connection.Write([]byte{0})
}

// Close ends the program's remaining descendants, and waits until they are gone.
func (p *Process) Close() {
	if p.connection != nil {
		_ = p.connection.Close()
		_ = p.cmd.Wait() // the supervisor's own status says nothing
	}
}

// Includes reports whether a process is in the program's own group, or descends from the program.
func (p *Process) Includes(id int) bool {
	if group, err := syscall.Getpgid(id); err == nil && group == p.ID {
		return true
	}
	for ok := true; ok && id > 1; {
		id, ok = ParentOf(id)
		if id == p.cmd.Process.Pid {
			return true
		}
	}
	return false
}

// ParentOf returns the ID of a process's parent. It reports false if /proc does not show the process.
func ParentOf(id int) (int, bool) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", id)) // the process may have exited

	// The format is: ID (name) state parent. The name may contain any character.
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 2 {
		return 0, false
	}
	parent, err := strconv.Atoi(string(fields[1]))
	return parent, err == nil
}

// Status says how a program has ended.
type Status struct{ syscall.WaitStatus }

func (s Status) String() string {
	if s.Signaled() {
		return "signal: " + s.Signal().String()
	}
	return fmt.Sprint("exit status ", s.ExitStatus())
}
