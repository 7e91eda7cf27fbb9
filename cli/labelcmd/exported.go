package labelcmd

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/internal/lists"
)

// Label Studio makes a new task of each entry that it imports. The file of --once therefore lists the examples that a
// project has received, one on each line.

// withoutExported removes the names that such a file lists. The file need not exist.
func withoutExported(names []string, list string) ([]string, error) {
	text, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	isExported := lists.Set(strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' }))
	return lists.Filter(names, func(name string) bool { return !isExported[name] }), nil
}

// recordExported adds names to such a file.
func recordExported(names []string, list string) error {
	text, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lines := strings.Join(lists.Map(names, func(name string) string { return name + "\n" }), "")
	if len(text) > 0 && text[len(text)-1] != '\n' { // an editor has removed the last line break
		lines = "\n" + lines
	}

	f, err := os.OpenFile(list, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(lines)
	return errors.Join(err, f.Close())
}

// noteRepeatedTasks says so if some of the names are also in the tasks of the previous export.
func noteRepeatedTasks(c *cli.Context, names []string, previous []byte) {
	var tasks []struct{ Example string }
	_ = json.Unmarshal(previous, &tasks) // any other file has no tasks
	isOpen := lists.Set(names)
	repeated := lists.Count(tasks, func(t struct{ Example string }) bool { return isOpen[t.Example] })
	if repeated > 0 {
		cmdutil.Notef(c, "This export repeats %s of the previous one, and a project that imports both gets two tasks "+
			"for each. To export each example only once, always pass --once exported.txt.",
			cmdutil.CountNoun(repeated, "example"))
	}
}
