package program

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
)

// shellCommand returns the command line for /bin/sh. A simple command replaces the shell by exec, so that it
// receives signals directly, its exit status is unaltered, and no shell keeps its output open after it closes
// it. Compound commands, such as cd a && b, are left unchanged.
func shellCommand(line string) string {
	switch {
	case strings.ContainsAny(line, ";&|(){}\n"):
		return line
	case assignment.MatchString(line): // exec would take the assignment for the program name
		return "exec env " + line
	default:
		return "exec " + line
	}
}

var assignment = regexp.MustCompile(`^\s*[A-Za-z_][A-Za-z0-9_]*=`)

// groupAlive reports whether the process group has a live process. Zombies do not count, and some init
// processes are slow to reap them, so it consults /proc where available.
func groupAlive(group int) bool {
	if syscall.Kill(-group, 0) != nil {
		return false
	}

	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	if len(stats) == 0 {
		return true
	}

	for _, path := range stats {
		b, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited meanwhile
		}
		// The format is: pid (name) state parent group. The name may contain any character.
		fields := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
		if len(fields) <= 2 || string(fields[2]) != strconv.Itoa(group) {
			continue
		}
		if state := fields[0][0]; state != 'Z' && state != 'X' { // neither a zombie nor dead
			return true
		}
	}
	return false
}
