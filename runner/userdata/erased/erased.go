// Package erased recognises, among a user's files, the examples that the server has erased, so that no run imports
// them, trains on them or shows them again (C35). It compares bytes, so names and labels do not matter, and an edited
// image is another example.
package erased

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/api/erasure"
	"hone/dataio/labelled"
	"hone/dataio/recordfile"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/annotation"
	"hone/media/imagefile"
	"hone/runner/project"
)

// cacheFile stores Set.derived between runs, because reducing a photograph takes up to a second.
const cacheFile = project.StateDir + "/derived.json"

// Set has the erased examples of a server.
type Set struct {
	// digests has those of the examples' main files or, for the erasures of releases up to 0.5, of whole samples.
	digests map[loop.Digest]bool
	// forms has the numbers of pixels of the erased images that have each [erasure.Fingerprint].Form.
	forms       map[string][]int
	mayHaveRows bool
	// derived has the digests of the reduced and converted copies of the user's images.
	derived map[string]loop.Digest
}

// Load fetches the examples whose erasure the client may see.
func Load(ctx context.Context, client *api.Client) (*Set, error) {
	s := &Set{digests: map[loop.Digest]bool{}, forms: map[string][]int{}, derived: map[string]loop.Digest{}}
	fingerprints, err := client.ErasedFingerprints(ctx)
	if err != nil && !errors.Is(err, loop.ErrNotFound) { // an earlier release lacks the route
		return nil, err
	}

	hasFingerprints := map[int]bool{}
	for _, f := range fingerprints {
		hasFingerprints[f.Deletion] = true
		s.digests[f.Digest] = true
		s.mayHaveRows = s.mayHaveRows || f.Pixels == 0
		if f.Form != "" {
			s.forms[f.Form] = lists.AppendUnique(s.forms[f.Form], f.Pixels)
		}
	}
	_ = new(project.Project).ReadState(cacheFile, &s.derived) // a damaged cache is computed again
	return s, s.addFromManifests(ctx, client, hasFingerprints)
}

// addFromManifests adds the imported samples of the erasures without fingerprints.
func (s *Set) addFromManifests(ctx context.Context, client *api.Client, hasFingerprints map[int]bool) error {
	datasets, err := client.Datasets(ctx)
	if err != nil {
		return err
	}

	isEarlier := func(e api.Erasure) bool { return !hasFingerprints[e.Deletion] }
	for _, d := range datasets {
		if d.Origin == "" || d.Protected || d.Erased == nil || !slices.ContainsFunc(d.Erased.Erasures, isEarlier) {
			continue
		}

		isErased := d.Erased.Rows()
		position := int64(0)
		for row, err := range client.Manifest(ctx, d.Name, d.Version) {
			if err != nil {
				return err
			}
			if isErased[position] {
				s.digests[row.Digest] = true
			}
			position++
		}
	}
	return nil
}

// Has reports whether an example is erased.
func (s *Set) Has(members []loop.Member) bool {
	if len(s.digests) == 0 || len(members) == 0 {
		return false
	}
	if digest, err := loop.SampleDigest(members); err == nil && s.digests[digest] {
		return true
	}
	if main, hasImage := annotation.MainImage(members); hasImage {
		return s.hasImage(main)
	}
	return s.digests[erasure.OfLargest(members)]
}

// hasImage also compares the copies that Hone would store, if an erased one has their size.
func (s *Set) hasImage(original loop.Member) bool {
	digest := loop.Digest(sha256.Sum256(original.Bytes))
	file, err := imagefile.Open(original.Bytes, imagefile.MaxPhotographPixels)
	if err != nil || s.digests[digest] {
		return s.digests[digest]
	}

	for form, pixels := range s.forms {
		size := image.Pt(file.Width, file.Height)
		if form == erasure.Reduced {
			size = imagefile.ReducedSize(size)
		}
		if !slices.Contains(pixels, size.X*size.Y) {
			continue
		}

		key := digest.String() + " " + form
		if _, isCached := s.derived[key]; !isCached {
			s.derived[key] = sha256.Sum256(derive(original, form).Bytes)
		}
		if s.digests[s.derived[key]] {
			return true
		}
	}
	return false
}

// derive returns an image in a form, or as it is if it cannot be decoded.
func derive(original loop.Member, form string) (derived loop.Member) {
	var err error
	if form == erasure.Reduced {
		derived, _, err = imagefile.Reduce(original.Bytes)
	} else {
		derived, err = labelled.Convert(original, form)
	}
	if err != nil {
		return original
	}
	return derived
}

// find names a file if it is an erased example, or else those of its rows that are.
func (s *Set) find(path string) (found []string) {
	activity.CountFile()
	content, _ := os.ReadFile(path) // nothing can use a file that cannot be read
	name := "image" + strings.ToLower(filepath.Ext(path))
	if len(content) > 0 && s.Has([]loop.Member{{Ext: name, Bytes: content}}) {
		return []string{path}
	}
	if !s.mayHaveRows {
		return nil
	}

	rows, _ := recordfile.Read(path) // it may be no table
	for i, row := range rows {
		if s.Has([]loop.Member{row.AsMember()}) {
			found = append(found, fmt.Sprintf("row %d of %s", i+1, path))
		}
	}
	return found
}

// Refuse returns a conflict if any of the files, which a key or flag has named, is or has an erased example.
func Refuse(ctx context.Context, client *api.Client, option string, listFiles func() []string) error {
	defer activity.Begin("Looking for erased examples")()

	s, err := Load(ctx, client)
	if err != nil || len(s.digests) == 0 {
		return err
	}
	defer func() { _ = project.WriteState(cacheFile, s.derived) }() // there may be no project

	var found []string
	for _, path := range lists.SortedKeys(lists.Set(listFiles())) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		found = append(found, s.find(path)...)
	}
	if found == nil {
		return nil
	}
	return loop.Conflict(option, "the server has erased %s of these data: remove %s, with any labels",
		humanize.Count(len(found), "example"), humanize.Printable(humanize.List(humanize.Abbreviate(found, 50))))
}
