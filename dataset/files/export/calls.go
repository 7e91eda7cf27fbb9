package export

import (
	"fmt"
	"os"
	"path/filepath"

	"hone/dataset/media/callfiles"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// In the format files, callsDir has a folder for each call of a generator that wrote files for all its samples. Those
// files know a sample by its original name, so callsFile has a line for each sample: its path, its call's folder, and
// that name.
const (
	callsDir  = "calls"
	callsFile = "calls.tsv"
)

// writeCallFiles notes a sample's call in its record, and writes the call's files unless another sample has.
func (e *Export) writeCallFiles(record *imageRecord, members []loop.Member) error {
	member, hasCall := lists.First(members, callfiles.IsMember)
	if !hasCall {
		return nil
	}
	archive, err := callfiles.Open(member.Bytes)
	if err != nil {
		return fmt.Errorf("%s of sample %s: %w", member.Ext, record.Sample, err)
	}
	record.Call = filepath.Join(callsDir, archive.CallID)
	record.NameInCall = archive.Own
	if !archive.HasFiles() {
		return nil
	}
	if _, isWritten := e.writtenCalls.LoadOrStore(record.Call, true); isWritten {
		return nil
	}

	files, err := archive.Files()
	if err != nil {
		return fmt.Errorf("%s of sample %s: %w", member.Ext, record.Sample, err)
	}
	for name, content := range files {
		path := filepath.Join(e.target.dir, record.Call, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			return err
		}
		if err := writeAtomic(path, content); err != nil {
			return err
		}
	}
	return nil
}

// callList collects the content of callsFile.
type callList struct {
	lines   []byte
	folders []string
}

func (l *callList) add(file, folder, original string) {
	if folder != "" {
		l.lines = fmt.Appendf(l.lines, "%s\t%s\t%s\n", file, oneLine.Replace(folder), oneLine.Replace(original))
		l.folders = append(l.folders, folder)
	}
}

func (l *callList) write(e *Export) error {
	isMissing := func(folder string) bool { return !filetree.Exists(filepath.Join(e.target.dir, folder)) }
	if missing := lists.Count(lists.SortedKeys(lists.Set(l.folders)), isMissing); missing > 0 {
		e.progress.Note("The folder %s lacks the files of %s, because the dataset has none of the samples that carry them.",
			callsDir, humanize.Count(missing, "call"))
	}
	return e.writeList(callsFile, l.lines)
}
