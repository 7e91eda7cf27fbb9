package export

import (
	"bufio"
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// This file mixes labelled real examples into an [Export]. They form one further shard, which is no part of the
// dataset version, and which each run writes again.

const realShard = "real.jsonl"

var realFile = regexp.MustCompile(`^` + realPrefix + `\d+-\d+\.`)

// finish adds any real examples, and writes the annotation files of a format with a file for each sample.
func (e *Export) finish(ctx context.Context) error {
	shards := e.target.shards
	defer func() { e.target.shards = shards }()

	if e.options.Mixing != nil && len(shards) > 0 {
		copies, err := e.writeRealShard()
		if err != nil {
			return err
		}
		e.target.shards = append(slices.Clip(shards), Shard{File: realShard, Samples: int64(copies)})
	} else if exists(e.target.shardPath(realShard)) {
		return loop.Conflict("--to", "%s also has a project's real examples: repeat hone make --from in the project's "+
			"folder, or choose another directory", e.options.Dir)
	}

	if !e.target.hasFilePerSample() {
		return nil
	}
	if e.options.Validation != "" {
		return e.finishWithValidation(ctx)
	}
	return e.target.format.finish(ctx, e)
}

func (e *Export) writeRealShard() (copies int, _ error) {
	f := &Folder{Dir: e.target.dir, Format: FolderFormat(e.options.Format), Mixing: e.options.Mixing, Warn: e.warn}
	if err := e.removeRealFiles(); err != nil {
		return 0, err
	}
	if err := e.addTypicalSamples(f); err != nil {
		return 0, err
	}
	m, err := f.newMixer(e, "")
	if err != nil {
		return 0, err
	}

	file, err := createPartial(filepath.Dir(e.target.shardPath(realShard)), realShard)
	if err != nil {
		return 0, err
	}
	defer file.discard()

	lines := bufio.NewWriter(file)
	m.list = func(_ string, line []byte) { lines.Write(line) }
	copies = m.copiesFor(int(e.samples()))
	if err := m.addAll(copies); err != nil {
		return 0, err
	}
	if err := lines.Flush(); err != nil {
		return 0, err
	}
	_, err = file.commit()
	return copies, err
}

// addTypicalSamples gives a folder what a mixer must know: the first sample, under the key "", and one of each class.
func (e *Export) addTypicalSamples(f *Folder) error {
	shard, err := os.Open(e.target.shardPath(e.target.shards[0].File))
	if err != nil {
		return err
	}
	defer shard.Close()
	first, err := bufio.NewReader(shard).ReadBytes('\n')
	f.samples = map[string]folderSample{"": {line: first}}
	if err != nil || !e.target.hasFilePerSample() {
		return err
	}

	for record, err := range e.target.imageRecords(e.target.shards...) {
		if err != nil {
			return err
		}
		classes := lists.Map(record.Objects, func(o annotation.Object) string { return "object " + o.Class })
		for _, class := range append(classes, "folder "+filepath.Dir(record.File)) {
			if f.samples[class].line == nil {
				line, _ := json.Marshal(&record) // it has just been decoded
				f.samples[class] = folderSample{line: line}
			}
		}
	}
	return nil
}

// removeRealFiles deletes the copies of an earlier run, because the examples may have changed.
func (e *Export) removeRealFiles() error {
	return filepath.WalkDir(e.target.dir+"/", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !realFile.MatchString(entry.Name()) {
			return err
		}
		return os.Remove(path)
	})
}
