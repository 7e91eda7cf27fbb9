package files

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
)

const (
	// noneFolder takes the photographs that show none of the classes.
	noneFolder = "none of these"
	// sortingAuthor is the author of the labels, unless a secure server records the token's name.
	sortingAuthor = "a sorted folder"
)

// Sorting is a folder in which people label photographs by moving each into the folder of its class.
type Sorting struct {
	Dir string
	// StateFile has the queue's name for each copy, by the digest of its content. People may rename the copies.
	StateFile string
}

func (s *Sorting) readCopies() (map[string]string, error) {
	copies := map[string]string{}
	return copies, new(project.Project).ReadState(s.StateFile, &copies)
}

// DigestOfFile returns the SHA-256 of a file.
func DigestOfFile(path string) (string, error) {
	content, err := os.ReadFile(path)
	return fmt.Sprintf("%x", sha256.Sum256(content)), err
}

// Offer copies photographs into the folder. files has their paths, by their names in the queue.
func (s *Sorting) Offer(files map[string]string, classes []string) error {
	copies, err := s.readCopies()
	if err != nil {
		return err
	}
	for _, class := range append(classes, noneFolder) {
		if filepath.IsLocal(class) && filepath.Base(class) == class {
			err = errors.Join(err, os.MkdirAll(filepath.Join(s.Dir, class), 0o777))
		}
	}

	for example, path := range files {
		digest, readErr := DigestOfFile(path)
		err = errors.Join(err, readErr)
		copies[digest] = example
	}
	if err := errors.Join(err, project.WriteState(s.StateFile, copies)); err != nil {
		return err
	}

	for _, path := range files {
		if target := filepath.Join(s.Dir, filepath.Base(path)); !project.Exists(target) {
			err = errors.Join(err, filetree.Copy(path, target))
		}
	}
	return err
}

// MentionSorting adds the folder to the step that asks for the labels of a dataset's queue. The server, which writes the
// steps, does not know the folder.
func MentionSorting(steps []api.LoopStep, dataset, folder string) {
	for i, step := range steps {
		if step.Request == queuename.Of(dataset) {
			steps[i].Summary += fmt.Sprintf(" Sort the files in %s, or use a label tool.", folder)
		}
	}
}

// Collect records the labels of the sorted copies, and deletes the copies that need no label any more. It never deletes
// another file. It returns a warning about the files that it cannot use, or "".
func (s *Sorting) Collect(ctx context.Context, client *api.Client, space, dataset string) (warning string, _ error) {
	copies, err := s.readCopies()
	if err != nil || len(copies) == 0 {
		return "", err
	}
	queue, err := client.LabelQueue(ctx, space, dataset, false /* expired */)
	if err != nil {
		return "", err
	}
	isOpen := map[string]bool{}
	for _, item := range queue.Examples {
		isOpen[item.Example] = item.At == ""
	}

	placed, err := s.list()
	if err != nil {
		return "", err
	}
	var unused []string
	remaining := map[string]string{}
	for _, digest := range lists.SortedKeys(placed) {
		paths := placed[digest]
		example, isCopy := copies[digest]
		classes := s.classesOf(paths)

		var problem error
		switch {
		case !isCopy:
			problem = errors.New("no night has asked for it")
		case len(classes) > 1:
			problem = errors.New("it is in the folders " + humanize.List(classes))
		case len(classes) == 1:
			problem = record(ctx, client, space, example, classes[0])
			if problem != nil && !isRefusal(problem) {
				return "", problem
			}
			if problem != nil && isErased(ctx, client, space, dataset, example) {
				problem = nil
			}
		}

		if problem != nil {
			unused = append(unused, fmt.Sprintf("%s (%v)", paths[0], problem))
		}
		if problem != nil || (len(classes) == 0 && isOpen[example]) {
			if isCopy {
				remaining[digest] = example
			}
			continue
		}
		for _, path := range paths {
			if err := os.Remove(path); err != nil {
				return "", err
			}
		}
	}

	if len(unused) > 0 {
		warning = "Move or delete these files, which give no label: " + strings.Join(humanize.Abbreviate(unused, 3), "; ") +
			". They do not affect the other answers."
	}
	return warning, project.WriteState(s.StateFile, remaining)
}

// list returns the paths of the folder's files, by the digest of their content.
func (s *Sorting) list() (map[string][]string, error) {
	placed := map[string][]string{}
	for path, entry := range filetree.Walk(s.Dir) {
		if !entry.Type().IsRegular() || strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		digest, err := DigestOfFile(path)
		if err != nil {
			return nil, err
		}
		placed[digest] = append(placed[digest], path)
	}
	return placed, nil
}

// classesOf returns the folders into which some files have been sorted.
func (s *Sorting) classesOf(paths []string) (classes []string) {
	for _, path := range paths {
		if class, _ := filepath.Rel(s.Dir, filepath.Dir(path)); class != "." {
			classes = lists.AppendUnique(classes, class)
		}
	}
	return classes
}

func record(ctx context.Context, client *api.Client, space, example, class string) error {
	label := api.Label{Example: example, Class: class}
	if class == noneFolder {
		label = api.Label{Example: example, None: true}
	}
	_, err := client.RecordLabels(ctx, space, api.Labels{Labels: []api.Label{label}, Author: sortingAuthor})
	return err
}

// isErased reports whether an example that was asked for is in no request any more, not even in an expired one.
func isErased(ctx context.Context, client *api.Client, space, dataset, example string) bool {
	queue, err := client.LabelQueue(ctx, space, dataset, true /* expired */)
	return err == nil && !slices.ContainsFunc(queue.Examples, func(item api.LabelledItem) bool { return item.Example == example })
}

// isRefusal reports whether the server has rejected a label, as for an unknown class or another person's answer.
func isRefusal(err error) bool {
	problem, isProblem := errors.AsType[*api.Problem](err)
	return isProblem && problem.Status >= http.StatusBadRequest && problem.Status < http.StatusInternalServerError
}
