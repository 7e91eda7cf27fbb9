package supervisor

import (
	"encoding/binary"
	"errors"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// Any binary that links this package can be a supervisor, including a test and a user's own program.
func init() {
	if len(os.Args) > 4 && os.Args[0] == name {
		supervise(os.Args[1:])
		syscall.Exit(0)
	}
}

// supervise is the supervisor's main function.
func supervise(arguments []string) {
	group, _ := strconv.Atoi(arguments[0]) // Start has formatted both numbers
	connectionNumber, _ := strconv.Atoi(arguments[1])
	connection := os.NewFile(uintptr(connectionNumber), name)
	send := func(number int) { _ = binary.Write(connection, binary.NativeEndian, int32(number)) }

	// A service manager signals all processes at once. Unlike an ignored signal, a handled one is reset for the program.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM)
	childEnded := make(chan os.Signal, 1)
	signal.Notify(childEnded, syscall.SIGCHLD)
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // without it, only orphans escape

	program, err := startProgram(arguments[2], arguments[3:], group, connectionNumber)
	if err != nil {
		errno, _ := errors.AsType[syscall.Errno](err)
		send(-int(errno))
		return
	}
	send(program)

	killRequests := make(chan struct{})
	go func() {
		defer close(killRequests)
		for {
			if _, err := connection.Read(make([]byte, 1)); err != nil {
				return
			}
			killRequests <- struct{}{}
		}
	}()

	isRunning := true
	for {
		var status syscall.WaitStatus
		child, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if isRunning && child == program {
			isRunning = false
			send(int(status))
		}
		if child > 0 {
			continue
		}

		select {
		case <-childEnded:
		case _, isOpen := <-killRequests:
			if !isOpen {
				for killChildren() { // their children have become ours
				}
				return
			}
			if isRunning {
				_ = syscall.Kill(program, syscall.SIGKILL)
			}
		}
	}
}

// startProgram hands the files below the connection to the program, and closes them here, so that its pipes end with it.
func startProgram(path string, arguments []string, group, connectionNumber int) (id int, _ error) {
	syscall.CloseOnExec(connectionNumber)
	attributes := &syscall.ProcAttr{Env: os.Environ(), Sys: &syscall.SysProcAttr{Setpgid: true, Pgid: group}}
	for number := range connectionNumber {
		attributes.Files = append(attributes.Files, uintptr(number))
	}

	id, err := syscall.ForkExec(path, arguments, attributes)
	for number := range connectionNumber {
		_ = syscall.Close(number)
	}
	return id, err
}

// killChildren kills and reaps the children of this process, and reports whether there was any. It leaves those that
// belong to another user.
func killChildren() (found bool) {
	if _, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); errors.Is(err, syscall.ECHILD) {
		return false
	}

	entries, _ := os.ReadDir("/proc")
	var killed []int
	for _, entry := range entries {
		id, err := strconv.Atoi(entry.Name())
		if err != nil || id <= 0 {
			continue
		}

		// The call fails unless the process is a child, and returns 0 if that is still running.
		reaped, err := syscall.Wait4(id, nil, syscall.WNOHANG, nil)
		switch {
		case err != nil:
		case reaped == id:
			found = true
		case syscall.Kill(id, syscall.SIGKILL) == nil:
			killed = append(killed, id)
		}
	}

	for _, id := range killed {
		_, _ = syscall.Wait4(id, nil, 0, nil) // if a signal interrupts this, the next call reaps the child
	}
	return found || len(killed) > 0
}
