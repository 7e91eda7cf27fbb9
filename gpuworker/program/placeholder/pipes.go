package placeholder

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// A shell reports only the exit status of a pipeline's last command, and dash lacks the option pipefail. So each
// earlier command runs in a subshell that signals its failure to the main shell, which exits once the pipeline has
// ended. The command has a subshell of its own, because exec would discard the trap.
//
// A command has not failed if its reader has stopped reading, as head does. Its status is then 141, unless it ignores
// SIGPIPE, as Python, Node.js and Rust do. So the subshell writes a newline to learn whether the pipe still has a
// reader. A command that another signal has ended always fails.
const (
	exitOnSignal = `trap 'exit 1' USR1; `
	// signalOnFailure is a format that takes a pattern for the statuses of success.
	signalOnFailure = `(trap 'hone_status=$?; trap "" PIPE; ` +
		`case $hone_status in %s|141) exit;; 129|1[3-5]?) ;; *) echo 2>/dev/null || exit 0;; esac; ` +
		`echo "a command before a pipe exited with status $hone_status" >&2; kill -s USR1 $$' EXIT; ( `
)

// comparison matches the commands whose status 1 is a result: nothing was found, or the files differ.
var comparison = regexp.MustCompile(`^(\w+=\S* +)*(\S*/)?([efz]?grep|rg|diff|cmp) `)

// Strict returns a script that fails if a command on the left of a pipe fails, as in "train | tee log".
func Strict(script string) string {
	stages := pipeStages(script)
	if len(stages) == 0 {
		return script
	}

	for _, s := range slices.Backward(stages) {
		script = script[:s.from] + watched(script[s.from:s.to]) + script[s.to:]
	}
	return exitOnSignal + script
}

// watched returns a command that signals its failure.
func watched(command string) string {
	success := "0"
	if comparison.MatchString(command) {
		success = "0|1"
	}
	wrapped := fmt.Sprintf(signalOnFailure, success) + command + ") )"

	// A program's last output before a crash may end the reader first. cat keeps the pipe open until there is more to
	// write, so that such a crash is not excused.
	return wrapped + " | { cat || true; } "
}

// HidesFailures reports whether a shell that a command starts, as with sh -c, runs a pipeline. [Strict] does not reach
// into that shell.
func HidesFailures(line string) bool { return analyse(line).hasNestedPipe }

// stage is the position of a command on the left of a pipe.
type stage struct{ from, to uint }

// pipeStages lists, in order, the commands on the left of a pipe whose failure is the script's. It omits pipelines
// whose status the script tests, and grep, which fails whenever it selects nothing.
func pipeStages(script string) (stages []stage) {
	var visit func(node syntax.Node) bool
	visit = func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Word, *syntax.WhileClause:
			return false
		case *syntax.Stmt:
			return !node.Negated && !node.Background
		case *syntax.IfClause:
			for clause := node; clause != nil; clause = clause.Else {
				syntax.Walk(&syntax.File{Stmts: clause.Then}, visit)
			}
			return false
		case *syntax.BinaryCmd:
			if node.Op == syntax.Pipe {
				stages = append(stages, stagesOf(script, node)...)
				return false
			}
			return node.Op == syntax.AndStmt || strings.HasPrefix(script[node.Y.Pos().Offset():], "exit")
		}
		return true
	}
	syntax.Walk(parse(script), visit)
	return stages
}

// stagesOf returns the commands of a pipeline before its last. The tree of a | b | c is (a | b) | c.
func stagesOf(script string, pipe *syntax.BinaryCmd) (stages []stage) {
	left := pipe.X
	if earlier, ok := left.Cmd.(*syntax.BinaryCmd); ok {
		stages = stagesOf(script, earlier)
		left = earlier.Y
	}

	from := left.Pos().Offset()
	if strings.HasPrefix(script[from:], "grep ") {
		return stages
	}
	return append(stages, stage{from, pipe.OpPos.Offset()})
}
