// Package erased recognises, among a user's files, the examples that the server has erased, so that no run imports
// them, trains on them or shows them again (C35).
package erased

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/files/erased"
	"hone/dataset/files/recordfile"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
	"hone/runner/userdata/realimages"
)

// cacheFile stores Set.Derived between runs.
const cacheFile = project.StateDir + "/derived.json"

// Set has the erased examples of a server.
type Set struct {
	*erased.Set
	mayHaveRows bool
}

// Load fetches the examples whose erasure the client may see.
func Load(ctx context.Context, client *api.Client) (*Set, error) {
	s := &Set{Set: erased.NewSet()}
	fingerprints, err := client.ErasedFingerprints(ctx)
	if err != nil {
		return nil, err
	}

	hasFingerprints := map[int]bool{}
	for _, f := range fingerprints {
		hasFingerprints[f.Deletion] = true
		s.Add(f)
		s.mayHaveRows = s.mayHaveRows || f.Pixels == 0
	}
	_ = new(project.Project).ReadState(cacheFile, &s.Derived) // a damaged cache is computed again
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
				s.AddDigest(row.Digest)
			}
			position++
		}
	}
	return nil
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

// Refuse returns a conflict if any of the files, which a key or flag has named, is or has an erased example. It also
// removes such examples from the pages of the project's experiments.
func Refuse(ctx context.Context, client *api.Client, option string, listFiles func() []string) error {
	defer activity.Begin("Looking for erased examples")()

	s, err := Load(ctx, client)
	if err != nil || s.IsEmpty() {
		return err
	}
	defer func() { _ = project.WriteState(cacheFile, s.Derived) }() // there may be no project
	if err := realimages.Forget(s.HasDigest); err != nil {
		return err
	}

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
