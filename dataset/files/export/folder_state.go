package export

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"hone/internal/lists"
	"hone/internal/rescue"
	"hone/loop"
)

// This file lets a lasting [Folder] keep its samples from one process to the next.

// stateFile lies beside the folder, so that no trainer sees it.
const stateFile = "samples.json"

type folderState struct {
	// Layout identifies the settings that decide where and how a sample is written.
	Layout string
	// Saved is the time before which only Hone has written into the folder.
	Saved   time.Time
	Samples map[string]savedSample
}

// savedSample is a folderSample, and the stamp of its files.
type savedSample struct {
	Digest    loop.Digest
	Place     loop.Place
	Weight    float64
	ImageHash uint64
	Broken    brokenImages `json:",omitzero"`
	Line      []byte
	Stamp     int64
}

func (f *Folder) statePath() string { return filepath.Join(f.Dir+aboutSuffix, stateFile) }

func (f *Folder) layout() string {
	layout := fmt.Sprint(f.Format, " ", f.ClassFactor, " ", f.Validation != "", f.Reading.Masks)
	for _, former := range lists.SortedKeys(f.Renamed) {
		layout += fmt.Sprintf(" %q %q", former, f.renaming.present(former))
	}
	return layout
}

// walkFiles visits the folder's regular files. It follows no link, and so leaves out the validation data.
func (f *Folder) walkFiles(visit func(path string, info fs.FileInfo)) {
	_ = filepath.WalkDir(f.Dir, func(path string, entry fs.DirEntry, err error) error { // a missed sample is written again
		if err != nil || !entry.Type().IsRegular() {
			return nil //nolint:nilerr // the folder may not exist yet
		}
		if info, err := entry.Info(); err == nil {
			visit(path, info)
		}
		return nil
	})
}

// stamps returns a number for each key, which changes if a trainer moves, changes or deletes one of the key's files.
func (f *Folder) stamps() map[string]int64 {
	stamps := map[string]int64{}
	f.walkFiles(func(path string, info fs.FileInfo) {
		place := crc32.ChecksumIEEE([]byte(path[len(f.Dir):]))
		stamps[keyOfFile(path)] += int64(place) + info.Size() + info.ModTime().UnixNano()
	})
	return stamps
}

// save records the samples of a lasting folder.
func (f *Folder) save() error {
	if !f.IsLasting {
		return nil
	}

	stamps := f.stamps()
	state := folderState{Layout: f.layout(), Saved: time.Now(), Samples: map[string]savedSample{}}
	for key, s := range f.samples {
		state.Samples[key] = savedSample{s.digest, s.place, s.weight, s.imageHash, s.broken, s.line, stamps[key]}
	}
	content, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return writeAtomic(f.statePath(), content)
}

// restore finds the samples that are still as an earlier update has written them.
func (f *Folder) restore() error {
	var state folderState
	content, _ := os.ReadFile(f.statePath()) // without a valid state, all samples are written again
	_ = json.Unmarshal(content, &state)
	if err := f.keepOlderFiles(&state); err != nil {
		return err
	}

	f.samples = map[string]folderSample{}
	if state.Layout != f.layout() {
		if err := os.RemoveAll(f.Dir); err != nil {
			return err
		}
		state.Samples = nil
	}

	stamps := f.stamps()
	for key, s := range state.Samples {
		if s.Stamp == stamps[key] {
			f.samples[key] = folderSample{s.Digest, s.Place, s.Weight, s.ImageHash, s.Broken, s.Line}
		}
	}
	return f.create()
}

// keptLink matches the links to [keptImages], which are as old as those.
var keptLink = regexp.MustCompile(`^(` + realPrefix + `|` + guessPrefix + `)\d+-\d+\.`)

// keepOlderFiles saves the files that a training script has moved into a lasting folder (C42).
func (f *Folder) keepOlderFiles(state *folderState) error {
	const clockSkew = time.Minute // between this machine and a file server

	older := map[string]string{}
	f.walkFiles(func(path string, info fs.FileInfo) {
		_, isSample := state.Samples[keyOfFile(path)]
		if !isSample && !keptLink.MatchString(info.Name()) && info.ModTime().Before(state.Saved.Add(-clockSkew)) {
			older[path[len(f.Dir)+1:]] = path
		}
	})
	older = new(rescue.Originals).Foreign(older, state.Saved, f.Validation)
	if len(older) == 0 {
		return nil
	}

	kept, err := rescue.Keep(older)
	if err == nil {
		f.Warn(fmt.Sprintf("A command has put older files into %s. They may be your only copies, so they are kept in %s.",
			f.Dir, kept))
	}
	return err
}
