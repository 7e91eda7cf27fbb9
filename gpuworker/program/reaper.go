package program

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"hone/gpuworker/program/child"
)

// reaper is a small shell process that briefly outlives this one. It tracks the live process groups and kills
// them when its input closes, which happens when the pool closes or this process dies in any way, including
// kill -9. (A parent-death signal would miss the program's own children, is tied to the starting thread, and
// exists only on Linux.)
type reaper struct {
	cmd   *exec.Cmd
	input *os.File
}

// reaperScript reads the lines "start GROUP" and "end GROUP", and keeps the live groups in a list with a space around
// each. At the end of its input, it kills those that remain.
const reaperScript = `trap '' HUP INT QUIT TERM
groups=" "
while read -r what group; do
	case $what in
	start) groups="$groups$group " ;;
	end) case $groups in *" $group "*) groups="${groups%%" $group "*} ${groups#*" $group "}" ;; esac ;;
	esac
done
for group in $groups; do kill -s KILL -- "-$group"; done`

func startReaper() (*reaper, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("start the process reaper: %w", err)
	}
	defer read.Close()

	r := &reaper{cmd: child.Command(context.Background(), "/bin/sh", "-c", reaperScript), input: write}
	r.cmd.Stdin = read
	r.cmd.Dir = "/"
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // shields it from the terminal's Ctrl-C
	if err := r.cmd.Start(); err != nil {
		_ = write.Close()
		return nil, fmt.Errorf("start the process reaper: %w", err)
	}
	return r, nil
}

// reaperRegistration is the first command of a program's shell: it registers the process group with the reaper
// through file descriptor 3. Registering from this process would leave a window in which the group is
// untracked. The write runs in a subshell, because it raises SIGPIPE if the reaper has been killed.
const reaperRegistration = `(echo "start $$" >&3); exec 3>&-; `

// unregister unregisters a process group. The write fails if the reaper was killed, which is harmless while this
// process lives.
func (r *reaper) unregister(group int) {
	_, _ = fmt.Fprintln(r.input, "end", group)
}

func (r *reaper) close() {
	_ = r.input.Close()
	_ = r.cmd.Wait() // the exit status is irrelevant
}
