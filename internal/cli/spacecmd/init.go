package spacecmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	root "hone"
	"hone/internal/cli/cmdutil"
	"hone/loop"
)

// initResult is the output of `init --output json`.
type initResult struct {
	Dir   string   `json:"dir"`
	Files []string `json:"files"`
}

// InitCommand returns `hone init`.
func InitCommand() *cli.Command {
	return &cli.Command{
		Name:      "init",
		Usage:     "create a starter project: space, policy, campaign, and a Python generator, gate and training job",
		ArgsUsage: "DIR",
		Description: `The project runs as is with Python 3.10 or newer. It includes a copy of the hone package, so nothing
needs to be installed. Replace its parts with your own, one at a time; README.md in DIR explains how
to run them. Existing files are never overwritten.

Example:
   hone init my-task`,
		Action: func(c *cli.Context) error {
			args, err := cmdutil.Arguments(c, "DIR")
			if err != nil {
				return err
			}
			files, err := starter()
			if err != nil {
				return err
			}
			out := initResult{Dir: args[0]}
			for _, f := range files {
				out.Files = append(out.Files, f.name)
			}
			if err := writeStarter(args[0], files); err != nil {
				return err
			}
			return cmdutil.Show(c, out, func(w io.Writer) {
				fmt.Fprintf(w, "%s has %d files. Start with %s, or run:\n\n", out.Dir, len(out.Files), filepath.Join(out.Dir, "README.md"))
				fmt.Fprintf(w, "   cd %s\n   hone space check space.yaml\n   hone space preview space.yaml --generator-cmd \"python3 generator.py\"\n", out.Dir)
			})
		},
	}
}

// starterFile is one file of the starter project. Its name is slash-separated.
type starterFile struct {
	name string
	text []byte
}

// ExamplePath is the examples' directory in the repository. It is stripped from the starter's files.
const ExamplePath = "examples/python/"

// starter returns the files of the starter project: the Python example, the hone package and the schemas.
func starter() ([]starterFile, error) {
	var files []starterFile
	add := func(from fs.FS, below, to string) error {
		return fs.WalkDir(from, below, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			text, err := fs.ReadFile(from, name)
			if err != nil {
				return err
			}
			what := strings.TrimSuffix(path.Base(name), ".yaml")
			if to == "" {
				text = []byte(strings.ReplaceAll(string(text), ExamplePath, ""))
			}
			if _, ok := Schemas[what]; ok && path.Ext(name) == ".yaml" {
				text = append([]byte("# yaml-language-server: $schema=schemas/"+what+".json\n"), text...)
				files = append(files, starterFile{"schemas/" + what + ".json", Schemas[what]()})
			}
			files = append(files, starterFile{path.Join(to, strings.TrimPrefix(name, below+"/")), text})
			return nil
		})
	}
	err := errors.Join(add(root.Starter, strings.TrimSuffix(ExamplePath, "/"), ""), add(root.Python, "python/src/hone", "hone"))
	slices.SortFunc(files, func(a, b starterFile) int { return strings.Compare(a.name, b.name) })
	return files, err
}

// writeStarter creates dir and writes the files into it. It writes nothing if any of them exists.
func writeStarter(dir string, files []starterFile) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("init: %w", err)
	}
	into, err := os.OpenRoot(dir)
	if err != nil {
		return fmt.Errorf("init: %w", err)
	}
	defer into.Close()
	for _, f := range files {
		if _, err := into.Lstat(f.name); !errors.Is(err, fs.ErrNotExist) {
			return loop.Conflict("DIR", "%s already exists; choose another directory", filepath.Join(dir, f.name))
		}
	}
	for _, f := range files {
		if err := into.MkdirAll(path.Dir(f.name), 0o755); err != nil {
			return fmt.Errorf("init: %w", err)
		}
		if err := into.WriteFile(f.name, f.text, 0o644); err != nil {
			return fmt.Errorf("init: %w", err)
		}
	}
	return nil
}
