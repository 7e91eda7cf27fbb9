// Package realimages chooses the labelled real images that an experiment's page and report show.
//
// The project's state folder keeps their paths, digests and labels, but no pixels: an image that the user deletes or
// replaces is no longer shown. This package sends nothing to a server. An unreadable file only costs the page an image.
package realimages

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/labelled"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
	"hone/server/report"
)

const imagesPerSet = 8

// Dir has a file for each experiment.
var Dir = filepath.Join(project.StateDir, "real-images")

// Set is the stored form of a [report.RealSet].
type Set struct {
	Title   string        `json:"title"`
	Size    int           `json:"size"`
	Dataset string        `json:"dataset,omitempty"`
	Images  []storedImage `json:"images"`
}

type storedImage struct {
	// Name is relative to the set's folder, and Path to the project unless it is absolute.
	Name string `json:"name"`
	Path string `json:"path"`
	// Member and Digest are those of the image as a file of a sample, and Labels has its other files.
	Member string            `json:"member"`
	Digest loop.Digest       `json:"digest"`
	Labels map[string][]byte `json:"labels"`
}

// OfEvaluation chooses among the data of the key validation or ground_truth.
func OfEvaluation(key string, source *realdata.Set) Set {
	load := func(i int) ([]loop.Member, error) { return SampleOf(source, i) }
	return choose("Real evaluation images ("+key+")", source, load)
}

// SampleOf returns an example of some evaluation data as a sample, whose first member is the image.
func SampleOf(source *realdata.Set, position int) ([]loop.Member, error) {
	example := &source.Examples[position]
	isAnnotated := example.Label != nil || example.Lines != ""
	if isAnnotated && example.Class == "" && example.Masks == nil {
		picture, err := example.Read(source.Files)
		if err != nil {
			return nil, err
		}
		return (&labelled.Content{Picture: picture}).AsSample()
	}

	content, err := os.ReadFile(source.Path(example.Image))
	members := []loop.Member{{Ext: "image." + folder.Type(example.Image), Bytes: content}}
	if err != nil || (example.Class == "" && example.Masks == nil) {
		return members, err
	}
	label, err := labelOf(source, example)
	return append(members, label), err
}

// labelOf returns an example's mask, or else its class.
func labelOf(source *realdata.Set, example *realdata.Example) (loop.Member, error) {
	if example.Masks == nil {
		return loop.Member{Ext: "class.txt", Bytes: []byte(example.Class)}, nil
	}
	mask, err := source.ReadMask(example)
	if err != nil {
		return loop.Member{}, err
	}
	content, err := mask.PNG()
	return loop.Member{Ext: "mask.png", Bytes: content}, err
}

// OfLabels chooses among the data of the key labels.
func OfLabels(set *labelled.Set) Set {
	load := func(i int) ([]loop.Member, error) {
		content, err := set.Examples[i].Load()
		if err != nil {
			return nil, err
		}
		return content.AsSample()
	}
	return choose("Real training images (labels)", set.Source, load)
}

// choose returns a fixed random subset. load takes a position in the source's examples.
func choose(title string, source *realdata.Set, load func(int) ([]loop.Member, error)) Set {
	set := Set{Title: title, Size: len(source.Examples)}
	positions := lists.Head(rand.New(rand.NewPCG(1, 1)).Perm(set.Size), imagesPerSet)
	slices.Sort(positions)

	for _, i := range positions {
		name := source.Examples[i].Image
		if !imagefile.HasExtension(name) {
			continue
		}
		members, err := load(i)
		if err == nil { // a COCO file of ground truth needs no images
			set.Images = append(set.Images, newStoredImage(name, source.Path(name), members))
		}
	}
	return set
}

// newStoredImage takes a sample's files, of which the first is the image.
func newStoredImage(name, path string, members []loop.Member) storedImage {
	drawn := []annotation.Kind{annotation.Boxes, annotation.Keypoints, annotation.Mask, annotation.Class}
	labels := map[string][]byte{}
	for _, member := range members[1:] {
		if member.Ext == "text.txt" || slices.Contains(drawn, annotation.KindOf(member.Ext)) {
			labels[member.Ext] = member.Bytes
		}
	}

	digest := sha256.Sum256(members[0].Bytes)
	return storedImage{Name: name, Path: path, Member: members[0].Ext, Digest: digest, Labels: labels}
}

// fileOf includes the ID, because two servers may each have an experiment of one name.
func fileOf(experiment, id string) string {
	return filepath.Join(Dir, project.DigestOfValues(experiment, id)+".json")
}

// Save records an experiment's sets. It omits one that repeats another, as ground_truth may repeat validation.
func Save(experiment, id string, sets []Set) error {
	var distinct []Set
	seen := map[string]bool{}
	for _, set := range sets {
		content := project.DigestOfValues(lists.Map(set.Images, func(m storedImage) any { return []any{m.Digest, m.Labels} }))
		if len(set.Images) > 0 && !seen[content] {
			distinct = append(distinct, set)
		}
		seen[content] = true
	}

	if distinct == nil {
		return os.RemoveAll(fileOf(experiment, id))
	}
	if err := os.MkdirAll(Dir, 0o755); err != nil {
		return err
	}
	return project.WriteState(fileOf(experiment, id), distinct)
}

// Forget removes the names and labels of erased images from the sets of all experiments (C35).
func Forget(isErased func(image loop.Digest) bool) (err error) {
	for _, entry := range filetree.Entries(Dir) {
		file := filepath.Join(Dir, entry.Name())
		var sets []Set
		text, _ := os.ReadFile(file) // no page shows an unreadable file
		_ = json.Unmarshal(text, &sets)

		removed := 0
		for i, set := range sets {
			sets[i].Images = lists.Filter(set.Images, func(m storedImage) bool { return !isErased(m.Digest) })
			removed += len(set.Images) - len(sets[i].Images)
		}
		if removed > 0 {
			err = errors.Join(err, project.WriteState(file, sets))
		}
	}
	return err
}

// Load is the [report.RealSets] of the project that contains the working directory.
func Load(experiment, id string) []report.RealSet {
	var sets []Set
	text, _ := os.ReadFile(project.InRoot(fileOf(experiment, id))) // there may be none
	if json.Unmarshal(text, &sets) != nil {
		return nil
	}

	return lists.Map(sets, func(set Set) report.RealSet {
		loaded := report.RealSet{Title: set.Title, Size: set.Size, Dataset: set.Dataset}
		for _, stored := range set.Images {
			if members := stored.members(); members != nil {
				loaded.Images = append(loaded.Images, report.RealImage{Name: stored.Name, Members: members})
			}
		}
		return loaded
	})
}

// members returns nil if the image has changed, or is gone.
func (s *storedImage) members() []loop.Member {
	path := s.Path
	if !filepath.IsAbs(path) {
		path = project.InRoot(path)
	}
	content, _ := os.ReadFile(path)
	if sha256.Sum256(content) != s.Digest {
		content = imagefile.WithoutOrientation(content) // as it was read, if its labels ignore the orientation
		if sha256.Sum256(content) != s.Digest {
			return nil
		}
	}

	members := []loop.Member{{Ext: s.Member, Bytes: content}}
	for _, name := range lists.SortedKeys(s.Labels) {
		members = append(members, loop.Member{Ext: name, Bytes: s.Labels[name]})
	}
	return members
}
