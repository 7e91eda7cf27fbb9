package files

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/api/queuename"
	"hone/api/spec/usage"
	"hone/dataset/files/importing"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/request"
	"hone/runner/night/plan"
	"hone/runner/project"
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

// RowsOfVersions yields the samples of all versions of an imported dataset, the newest version first. Their examples have
// the names of the label queue.
func RowsOfVersions(ctx context.Context, client *api.Client, dataset string) iter.Seq2[api.Row, error] {
	isAbsent := func(err error) bool { return errors.Is(err, loop.ErrNotFound) || request.IsGone(err) }
	return func(yield func(api.Row, error) bool) {
		versions, err := client.DatasetVersions(ctx, dataset)
		if err != nil && !isAbsent(err) {
			yield(api.Row{}, err)
			return
		}
		lists.SortByDescending(versions, func(d api.Dataset) int { return d.Version })
		for _, version := range versions {
			rows, err := Rows(ctx, client, humanize.Versioned(dataset, version.Version))
			if err != nil && !isAbsent(err) { // it may just have expired
				yield(api.Row{}, err)
				return
			}
			for _, row := range rows {
				if !strings.HasSuffix(dataset, queuename.Awaited("")) {
					row.Example = queuename.Example{Name: row.Example, Dataset: dataset, Version: version.Version}.String()
				}
				if !yield(row, nil) {
					return
				}
			}
		}
	}
}

// Images is a folder with copies of photographs, and nothing else. Its index lies beside it.
type Images struct{ Dir string }

// indexEntry describes a copy.
type indexEntry struct {
	// File is its name in the folder. The other fields are those of [plan.Photograph].
	File, Content string
	Fault         string `json:",omitempty"`
	Side          int
	Answer        *api.Label
}

func (m Images) indexFile() string { return m.Dir + ".json" }

// Update makes the folder hold exactly some photographs, and sets their Path, Content, Side and Fault. Those of a dataset of
// answers also get their Answer. It downloads only those that it lacks. A file's name has the photograph's day and digest.
func (m Images) Update(ctx context.Context, client *api.Client, photographs []*plan.Photograph) error {
	known := map[string]indexEntry{}
	_ = new(project.Project).ReadState(m.indexFile(), &known) // a damaged index costs only a download
	if err := os.MkdirAll(m.Dir, 0o755); err != nil {
		return err
	}

	stemOf := func(p *plan.Photograph) string { return fmt.Sprintf("%s_%.8x", p.Day, p.Digest[:]) }
	index := map[string]indexEntry{}
	var missing []*plan.Photograph
	for _, p := range photographs {
		entry, isKnown := known[stemOf(p)]
		_, isRepeated := index[stemOf(p)]
		if !isRepeated && (!isKnown || !project.Exists(filepath.Join(m.Dir, entry.File))) {
			missing = append(missing, p)
		}
		index[stemOf(p)] = entry
	}

	for wanted := range slices.Chunk(missing, api.MaxWanted) {
		digests := lists.Map(wanted, func(p *plan.Photograph) loop.Digest { return p.Digest })
		for sample, err := range client.Samples(ctx, digests) {
			if err != nil {
				return err
			}
			p := wanted[0] // the samples arrive in the order of their digests
			wanted = wanted[1:]
			index[stemOf(p)], err = m.write(stemOf(p), &sample)
			if err != nil {
				return fmt.Errorf("copy the example %q: %w", p.Example, err)
			}
		}
	}

	isWanted := map[string]bool{}
	for _, p := range photographs {
		entry := index[stemOf(p)]
		isWanted[entry.File] = true
		p.Path = filepath.Join(m.Dir, entry.File)
		p.Content = entry.Content
		p.Side = entry.Side
		p.Fault = entry.Fault
		p.Answer = cmp.Or(entry.Answer, p.Answer)
	}
	err := filetree.Prune(m.Dir, func(name string) bool { return isWanted[name] })
	return errors.Join(err, project.WriteState(m.indexFile(), index))
}

func (m Images) write(stem string, sample *api.Sample) (entry indexEntry, _ error) {
	picture, found := lists.First(sample.Members, func(m loop.Member) bool { return imagefile.HasExtension(m.Ext) })
	if !found {
		return entry, errors.New("it has no image")
	}
	config, _, _ := image.DecodeConfig(bytes.NewReader(picture.Bytes)) // an unknown size stays 0
	entry.File = stem + filepath.Ext("."+picture.Ext)
	entry.Content = fmt.Sprintf("%x", sha256.Sum256(picture.Bytes))
	entry.Side = max(config.Width, config.Height)

	// The nights of 0.7 have imported files that Hone cannot decode. An answer is kept for good, so it gets the whole check.
	fault := importing.CheckHeader(picture.Bytes)
	if stored := sample.Member("answer.json"); stored != nil {
		_, fault = importing.DecodePhotograph(picture.Bytes)
		entry.Answer = new(api.Label)
		if err := json.Unmarshal(stored, entry.Answer); err != nil {
			return entry, err
		}
		if string(entry.Answer.Annotation) == "null" {
			entry.Answer.Annotation = nil
		}
		entry.Answer.None = entry.Answer.Class == "" && entry.Answer.Annotation == nil
		entry.Answer.Example = entry.File
	}
	if fault != nil {
		entry.Fault = fault.Error()
	}
	return entry, renameio.WriteFile(filepath.Join(m.Dir, entry.File), picture.Bytes, 0o644)
}

// Remove deletes the folder and its index.
func (m Images) Remove() error { return errors.Join(os.RemoveAll(m.Dir), os.RemoveAll(m.indexFile())) }

// Link replaces dir with a folder that has the copies of some photographs.
func Link(dir string, photographs []*plan.Photograph) error {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	for _, p := range photographs {
		from := p.Path
		to := filepath.Join(dir, filepath.Base(from))
		if os.Link(from, to) == nil || filetree.Exists(to) {
			continue
		}
		if err := filetree.Copy(from, to); err != nil { // some file systems have no links
			return err
		}
	}
	return nil
}
