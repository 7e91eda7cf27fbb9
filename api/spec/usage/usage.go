// Package usage defines the error for an invalid command line. The server and the worker validate some flags
// themselves, and the commands exit with code 2 for this error wherever it comes from.
// It also parses NAME@VERSION.
package usage

import (
	"fmt"
	"strings"

	"hone/loop/sample"
)

// Error is an invalid flag or argument.
type Error struct{ Message string }

func (e *Error) Error() string { return e.Message }

// Errorf returns an [Error] with a formatted message.
func Errorf(format string, args ...any) error { return &Error{fmt.Sprintf(format, args...)} }

// NamedCommand parses a flag value of the form NAME="CMD ...".
func NamedCommand(flag, value string) (name, command string, err error) {
	name, command, ok := strings.Cut(value, "=")
	name = strings.TrimSpace(name)
	command = strings.TrimSpace(command)
	if !ok || command == "" || !sample.ValidName(name) {
		return "", "", Errorf(`--%s is NAME="CMD ...", as in parts="python3 generator.py", not %q`, flag, value)
	}
	return name, command, nil
}
