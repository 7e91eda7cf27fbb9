package baseline

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"

	"hone/dataset/files/importing"
	"hone/dataset/files/labelled"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/project"
	"hone/runner/userdata/erased"
)

// collection keeps samples in a file without a name, so that a killed run leaves nothing behind.
type collection struct {
	form *form
	file *os.File
	size int64

	examples []importing.Prepared
	digests  map[loop.Digest]bool
	classes  classCounts
	// first describes the first sample.
	first string

	// leftOut names the examples that are in erased.
	erased  *erased.Set
	leftOut []string
}

func newCollection(form *form, gone *erased.Set) (*collection, error) {
	file, err := os.CreateTemp(project.StateDir, "before-")
	if err != nil {
		return nil, err
	}
	c := &collection{form: form, file: file, digests: map[loop.Digest]bool{}, classes: classCounts{}, erased: gone}
	return c, os.Remove(file.Name())
}

// Close frees the file.
func (c *collection) Close() error { return c.file.Close() }

func (c *collection) addFolder(ctx context.Context, folder *labelled.Set) error {
	for i, example := range folder.Examples {
		content, err := example.Load()
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		members, err := content.AsSample()
		if err != nil {
			return fmt.Errorf("%s: %w", example.Path, err)
		}

		name := humanize.Printable(example.Path)
		if content.Record != nil { // a file has many
			name = fmt.Sprint(name, "#", i+1)
		}
		if err := c.add(name, members, nil); err != nil {
			return err
		}
	}
	return nil
}

// add stores a sample in the collection's form, unless it is erased or its digest is to be skipped.
func (c *collection) add(name string, original []loop.Member, skipped map[loop.Digest]bool) error {
	members, err := c.form.apply(original)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if c.erased.Has(original) || c.erased.Has(members) {
		c.leftOut = append(c.leftOut, name)
		return nil
	}

	encoded, digest, err := sample.AppendSample(nil, "sample", members)
	if err != nil || skipped[digest] {
		return err
	}
	load, err := c.store(encoded)
	if err != nil {
		return err
	}

	label := c.form.labelOf(members)
	c.examples = append(c.examples, importing.Prepared{
		Name:   name,
		Levels: map[string]any{c.form.project.ClassFactor(): label},
		Load:   load,
	})
	c.digests[digest] = true
	c.classes.add(c.form.classesOf(members)...)
	c.first = cmp.Or(c.first, describe(c.form.contentsOf(members))+humanize.Optional(" with the label %.60q", label))
	return nil
}

// store appends an encoded sample to the file, and returns the function that reads it.
func (c *collection) store(encoded []byte) (load func() ([]loop.Member, error), _ error) {
	load = c.loader(c.size, len(encoded))
	c.size += int64(len(encoded))
	_, err := c.file.Write(encoded)
	return load, err
}

func (c *collection) loader(offset int64, length int) func() ([]loop.Member, error) {
	return func() ([]loop.Member, error) {
		encoded := make([]byte, length)
		if _, err := c.file.ReadAt(encoded, offset); err != nil {
			return nil, err
		}
		_, members, _, err := sample.ReadSample(encoded, sample.MaxSampleBytes)
		return members, err
	}
}

// shuffled returns the examples in a fixed random order, so that the first ones of any class are a fair choice.
func (c *collection) shuffled() []importing.Prepared {
	examples := slices.Clone(c.examples)
	rand.New(rand.NewPCG(1, 0)).Shuffle(len(examples), reflect.Swapper(examples))
	return examples
}

func (c *collection) summary() string {
	return fmt.Sprintf("%s, such as %s%s", humanize.Count(len(c.examples), "sample"), c.first,
		humanize.Optional("; the classes are %s", describe(lists.SortedKeys(c.classes))))
}
