package supervisor

import (
	"encoding/binary"
	"errors"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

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
				endDescendants(childEnded)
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

// endDescendants asks the remaining descendants to end, so that a server can remove its socket. After [Grace], it kills
// them. A process whose parent has ended becomes a child, and gets its signal then.
func endDescendants(childEnded <-chan os.Signal) {
	deadline := time.After(Grace)
	asked := map[int]bool{}
	for isWaiting := true; isWaiting && askChildren(asked); {
		select {
		case <-childEnded:
		case <-time.After(Grace / 50): // no signal announces an orphan whose parent was not our child
		case <-deadline:
			isWaiting = false
		}
	}
	for killChildren() {
	}
}

// askChildren sends SIGTERM to the children that have had none, and reports whether any is left to wait for. A child
// that leads a process group gets it with the group, because a shell does not pass it on. A second signal could
// interrupt the clean-up, so asked keeps the targets: IDs of processes, and negated IDs of groups.
func askChildren(asked map[int]bool) bool {
	running, isWaiting := runningChildren()
	for _, id := range running {
		group, _ := syscall.Getpgid(id) // a child that has not been reaped exists
		target := id
		if group == id {
			target = -id
		}
		if asked[id] || asked[-group] || syscall.Kill(target, syscall.SIGTERM) == nil {
			asked[target] = true
			isWaiting = true
		}
	}
	return isWaiting
}

// killChildren kills and reaps the children of this process, and reports whether there was any. It leaves those that
// belong to another user.
func killChildren() bool {
	running, hasReaped := runningChildren()
	var killed []int
	for _, id := range running {
		if syscall.Kill(id, syscall.SIGKILL) == nil {
			killed = append(killed, id)
		}
	}

	for _, id := range killed {
		_, _ = syscall.Wait4(id, nil, 0, nil) // if a signal interrupts this, the next call reaps the child
	}
	return hasReaped || len(killed) > 0
}

// runningChildren reaps the children that have ended, and returns the others.
func runningChildren() (running []int, hasReaped bool) {
	if _, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); errors.Is(err, syscall.ECHILD) {
		return nil, false
	}

	entries, _ := os.ReadDir("/proc")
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
			hasReaped = true
		default:
			running = append(running, id)
		}
	}
	return running, hasReaped
}
