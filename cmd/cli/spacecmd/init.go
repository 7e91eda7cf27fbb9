package spacecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/examples"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/python"
	"hone/runner/console"
)

// initResult is the output of `init --output json`.
type initResult struct {
	Dir   string   `json:"dir"`
	Files []string `json:"files"`
	// Samples and Warnings are those of --from.
	Samples  []console.Sample `json:"samples,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
}

// InitCommand returns `hone init`.
func InitCommand() *cli.Command {
	return &cli.Command{
		Name:      "init",
		Usage:     "create a project for hone run: the starter, an example, or a draft for your own generator",
		ArgsUsage: "DIR",
		Description: `The starter has a generator, a training script and simulated photographs to steer by. It runs as is
with Python 3.14 or newer. Replace its parts with your own, one at a time. Existing files are never
overwritten.

The example python uses the package hone, and includes a copy of it. The other examples need the
packages in their requirements.txt. With --example, DIR defaults to the current folder.

With --from, Hone tries your generator's command in a private copy of DIR, by default the current
folder. It writes hone.yaml, space.yaml and campaign.yaml there, and prints three samples with their
labels. See docs/drafts.md.

Examples:
   hone init my-task
   hone init --from 'python3 draw.py --count 5000 --out data'
   hone init --example handwriting digits`,
		Flags: []cli.Flag{
			flags.String("example", "write the example `NAME`: "+humanize.List(exampleNames)),
			flags.String("from", "draft a project from the shell `COMMAND` that runs your generator"),
			flags.Duration("timeout", 2*time.Minute, "with --from, the `TIME` limit for each call"),
			flags.Bool("verbose", "with --from, show each call's command"),
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.IsSet("from") {
				return initFromCommand(ctx, cmd)
			}

			example := cmd.String("example")
			out := initResult{Dir: "."}
			if cmd.IsSet("example") && !slices.Contains(exampleNames, example) {
				return usage.Errorf("there is no example %q; the examples are %s", example, humanize.List(exampleNames))
			}

			// DIR is required for the starter, and optional for an example.
			if example == "" || cmd.NArg() > 0 {
				args, err := cmdutil.Arguments(cmd, "DIR")
				if err != nil {
					return err
				}
				out.Dir = args[0]
			}

			files, err := projectFiles(cmp.Or(example, starter))
			if err != nil {
				return err
			}

			out.Files = lists.Map(files, func(f starterFile) string { return f.name })
			if err := writeStarter(out.Dir, files); err != nil {
				return err
			}
			return cmdutil.Show(cmd, out, func(w io.Writer) { writeNextSteps(w, &out, example) })
		},
	}
}

func writeNextSteps(w io.Writer, out *initResult, example string) {
	fmt.Fprintf(w, "Wrote %d files; %s explains them. Next:\n\n", len(out.Files), filepath.Join(out.Dir, "README.md"))
	if out.Dir != "." {
		fmt.Fprintf(w, "   cd %s\n", humanize.ShellQuote(out.Dir))
	}
	if slices.Contains(out.Files, "requirements.txt") {
		fmt.Fprintln(w, "   pip install -r requirements.txt")
	} else {
		fmt.Fprintln(w, "   hone space check space.yaml")
	}
	if example == "trdg" { // its requirements.txt says why
		fmt.Fprintln(w, "   pip install --no-deps trdg==1.8.0")
	}
	if example == "detection" {
		fmt.Fprintln(w, "   # put your labelled images into the folder data")
	}
	if example != packageExample { // whose README starts a server and a worker instead
		fmt.Fprintln(w, "   hone run")
	}
}

// starterFile is one file of a new project. Its name is slash-separated.
type starterFile struct {
	name string
	text []byte
}

// exampleNames are the projects of --example, and starter is the default one. Each is a folder of [examples.Projects].
var exampleNames = []string{
	packageExample, "handwriting", "detection", "blender", "diffusion", "text", "reasoning", "surrogate",
	"trdg", "synthtiger", "blender-yolo", "optuna",
}

// borrowedFiles lists the files that an example takes from another.
var borrowedFiles = map[string][]string{"synthtiger": {"trdg/prepare.py", "trdg/train.py"}}

const starter = "starter"

// packageExample is the example that needs only the package hone.
const packageExample = "python"

// outsideLink matches a Markdown link to a file that a new project lacks: a line with an image, or a link to another
// part of the repository. Its group is the link's text, which replaces the match, and is empty for an image.
var outsideLink = regexp.MustCompile(`(?m)^!\[.*\n\n|\[([^]]*)\]\(\.\./[^)]*\)`)

// projectFiles returns the files of an example, with the schemas of its documents. packageExample also gets the
// package hone.
func projectFiles(example string) ([]starterFile, error) {
	var files []starterFile

	// add copies a folder's files, adapted to a project outside the repository: without paths and links into the
	// repository, and with a schema for each document that has one.
	add := func(source fs.FS, sourceDir, targetDir string) error {
		return fs.WalkDir(source, sourceDir, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}

			text, err := fs.ReadFile(source, name)
			if err != nil {
				return err
			}

			if targetDir == "" { // the example's own files, whose paths become relative to the project
				text = bytes.ReplaceAll(text, []byte(sourceDir+"/"), nil)
			}
			if path.Ext(name) == ".md" {
				text = outsideLink.ReplaceAll(text, []byte("$1"))
			}

			// A document such as space.yaml gets a first line that points editors to its JSON schema.
			schema := strings.TrimSuffix(path.Base(name), ".yaml")
			if schema == "hone" {
				schema = "project"
			}
			if _, ok := Schemas[schema]; ok && path.Ext(name) == ".yaml" {
				text = append([]byte("# yaml-language-server: $schema=schemas/"+schema+".json\n"), text...)
				files = append(files, starterFile{"schemas/" + schema + ".json", Schemas[schema]()})
			}

			files = append(files, starterFile{path.Join(targetDir, strings.TrimPrefix(name, sourceDir+"/")), text})
			return nil
		})
	}

	err := add(examples.Projects, example, "")
	if example == packageExample {
		err = errors.Join(err, add(python.Package, "src/hone", "hone"))
	}
	for _, name := range borrowedFiles[example] {
		text, readErr := fs.ReadFile(examples.Projects, name)
		err = errors.Join(err, readErr)
		files = append(files, starterFile{path.Base(name), text})
	}

	lists.SortBy(files, func(f starterFile) string { return f.name })
	return files, err
}

// writeStarter creates dir and writes the files into it. It writes nothing if any of them exists.
func writeStarter(dir string, files []starterFile) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("init: %w", err)
	}

	target, err := os.OpenRoot(dir)
	if err != nil {
		return fmt.Errorf("init: %w", err)
	}
	defer target.Close()

	for _, f := range files {
		if _, err := target.Lstat(f.name); !errors.Is(err, fs.ErrNotExist) {
			return loop.Conflict("DIR", "%s already exists; choose another directory", filepath.Join(dir, f.name))
		}
	}

	for _, f := range files {
		err := target.MkdirAll(path.Dir(f.name), 0o755)
		if err == nil {
			err = target.WriteFile(f.name, f.text, 0o644)
		}
		if err != nil {
			return fmt.Errorf("init: %w", err)
		}
	}
	return nil
}
