package cmdutil

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
)

// Interactive reports whether a user at a terminal can answer a question.
func Interactive(c *cli.Context) bool {
	in, ok := c.App.Reader.(*os.File)
	return ok && IsTerminal(in) && IsTerminal(c.App.ErrWriter)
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
