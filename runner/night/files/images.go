package files

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/imagefile"
	"hone/runner/night/plan"
	"hone/runner/project"
	"hone/spec/usage"
)

// Rows returns the samples of NAME@VERSION that have not been erased. The dataset "" has none.
func Rows(ctx context.Context, client *api.Client, dataset string) (rows []api.Row, _ error) {
	if dataset == "" {
		return nil, nil
	}
	name, version, err := usage.ParseVersioned(dataset)
	if err != nil {
		return nil, err
	}
	_, stream, err := client.Rows(ctx, name, version, 0)
	if err != nil {
		return nil, err
	}
	for row, err := range stream {
		if err != nil {
			return nil, err
		}
		if !row.Erased {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// Image is a photograph's copy.
type Image struct {
	plan.Photograph `json:"-"`
	// File is its name in the folder.
	File string
	// Answer is its label, if it is of a dataset of answers.
	Answer api.Label
}

// Images is a folder with copies of photographs, and nothing else. Its index lies beside it.
type Images struct{ Dir string }

func (m Images) indexFile() string { return m.Dir + ".json" }

// Update makes the folder hold some photographs, each once. It downloads only those that it lacks. A file's name has
// the photograph's day, the infix and the digest, for the people who read it.
func (m Images) Update(
	ctx context.Context, client *api.Client, photographs []plan.Photograph, infix string,
) ([]Image, error) {
	known := map[string]Image{}
	_ = new(project.Project).ReadState(m.indexFile(), &known) // a damaged index costs only a download
	if err := os.MkdirAll(m.Dir, 0o755); err != nil {
		return nil, err
	}

	images := map[string]Image{} // by the name of the file, without its extension
	var missing []string
	var digests []loop.Digest
	for _, photograph := range photographs {
		stem := fmt.Sprintf("%s_%s%.8x", photograph.Day, infix, photograph.Digest[:])
		if _, isRepeated := images[stem]; isRepeated {
			continue
		}
		image, isKnown := known[stem]
		image.Photograph = photograph
		images[stem] = image
		if !isKnown || !project.Exists(filepath.Join(m.Dir, image.File)) {
			missing = append(missing, stem)
			digests = append(digests, photograph.Digest)
		}
	}

	for wanted := range slices.Chunk(digests, api.MaxWanted) {
		for sample, err := range client.Samples(ctx, wanted) {
			if err != nil {
				return nil, err
			}
			stem := missing[0] // the samples arrive in the order of their digests
			missing = missing[1:]
			images[stem], err = m.write(stem, images[stem].Photograph, &sample)
			if err != nil {
				return nil, err
			}
		}
	}

	all := lists.SortedValues(images)
	return all, errors.Join(m.removeOthers(all), project.WriteState(m.indexFile(), images))
}

func (m Images) write(stem string, photograph plan.Photograph, sample *api.Sample) (Image, error) {
	picture, found := lists.First(sample.Members, func(m loop.Member) bool { return imagefile.HasExtension(m.Ext) })
	if !found {
		return Image{}, fmt.Errorf("the example %q has no image", photograph.Example)
	}

	image := Image{Photograph: photograph, File: stem + filepath.Ext("."+picture.Ext)}
	if stored := sample.Member("answer.json"); stored != nil {
		if err := json.Unmarshal(stored, &image.Answer); err != nil {
			return image, err
		}
		if string(image.Answer.Annotation) == "null" {
			image.Answer.Annotation = nil
		}
		image.Answer.None = image.Answer.Class == "" && image.Answer.Annotation == nil
		image.Answer.Example = image.File
	}
	return image, renameio.WriteFile(filepath.Join(m.Dir, image.File), picture.Bytes, 0o644)
}

func (m Images) removeOthers(images []Image) (err error) {
	isWanted := lists.Set(lists.Map(images, func(i Image) string { return i.File }))
	for _, entry := range filetree.Entries(m.Dir) {
		if !isWanted[entry.Name()] {
			err = errors.Join(err, os.RemoveAll(filepath.Join(m.Dir, entry.Name())))
		}
	}
	return err
}

// Remove deletes the folder and its index.
func (m Images) Remove() error { return errors.Join(os.RemoveAll(m.Dir), os.RemoveAll(m.indexFile())) }

// Link replaces dir with a folder that has some of the images.
func (m Images) Link(dir string, images []Image) error {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	for _, image := range images {
		from := filepath.Join(m.Dir, image.File)
		to := filepath.Join(dir, image.File)
		if os.Link(from, to) == nil {
			continue
		}
		if err := filetree.Copy(from, to); err != nil { // some file systems have no links
			return err
		}
	}
	return nil
}

// StemOf returns a file's name without its folder and its extension.
func StemOf(path string) string {
	stem, _, _ := strings.Cut(filepath.Base(strings.ReplaceAll(path, `\`, "/")), ".")
	return stem
}
