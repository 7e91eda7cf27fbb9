package cmdutil

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v3"
)

// Interactive reports whether a user at a terminal can answer a question.
func Interactive(cmd *cli.Command) bool {
	in, ok := cmd.Reader.(*os.File)
	return ok && IsTerminal(in) && IsTerminal(cmd.ErrWriter)
}

// Confirm asks a question, and treats anything but yes as no.
func Confirm(in io.Reader, out io.Writer, question string) (bool, error) {
	fmt.Fprint(out, question+" [y/N] ")
	line, err := bufio.NewReader(in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes", nil
}
