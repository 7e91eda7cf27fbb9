package export

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/dataset/media/callfiles"
	"hone/internal/lists"
	"hone/loop"
)

// The format files has a folder for each kind of file, and needs neither an image nor a label:
//
//	images/KEY.png   image.png
//	masks/KEY.png    mask.png
//	NAME/KEY.EXT     any other NAME.EXT
//	labels.txt       a line for each sample with text.txt: the path of its image or sound, a tab, and the text
//	classes.tsv      the same for each sample with a class, from class.txt or from its scenario
//	calls/ID/PATH    the files that a generator's call wrote for all its samples (calls.go)
const (
	plainFiles  = "files"
	textsFile   = "labels.txt"
	classesFile = "classes.tsv"
	textMember  = "text.txt"
)

// filesWriter writes each member to its own file, and a shard that lists them.
type filesWriter struct{ imageWriter }

func beginFiles(out io.Writer, e *Export) shardWriter {
	return &filesWriter{imageWriter{lines: json.NewEncoder(out), e: e}}
}

func (w *filesWriter) write(group []entry, _ []string) error {
	for _, item := range group {
		record := imageRecord{
			Sample:  item.row.Digest,
			Weight:  jsonFloat(item.row.Weight),
			MadeBy:  item.row.MadeBy,
			InBlock: item.row.InBlock,
			Example: item.row.Example,
			Class:   w.e.classOf(item.row, annotation.StatedClass(item.sample.Members)),
			Others:  map[string]loop.Digest{},
		}

		if err := w.e.writeCallFiles(&record, item.sample.Members); err != nil {
			return err
		}

		members := annotation.WithoutImageCopy(callfiles.Without(item.sample.Members))
		image, _ := annotation.MainImage(members)
		for _, member := range mainFirst(members, image.Ext) {
			file := pathOfMember(item.row.Key, member.Ext, member.Ext == image.Ext)
			if _, isTaken := record.Others[file]; isTaken || file == record.File {
				file = filepath.Join(member.Ext, filepath.Base(file))
			}

			pending := pendingFile{path: filepath.Join(w.e.target.dir, file), content: member.Bytes}
			if record.File == "" {
				record.File = file
				pending.setDigest = func(digest loop.Digest) { record.SHA256 = digest }
			} else {
				record.Others[file] = loop.Digest{} // takes the name
				pending.setDigest = func(digest loop.Digest) { record.Others[file] = digest }
			}
			w.files = append(w.files, pending)

			if member.Ext == textMember {
				record.Text = new(string(member.Bytes))
			}
		}

		w.records = append(w.records, &record)
	}
	return w.flush()
}

// mainFirst sorts a sample's image first, and its texts and tables last, so that a sound is the first of the rest.
func mainFirst(members []loop.Member, image string) []loop.Member {
	rank := func(m loop.Member) int {
		switch {
		case m.Ext == image:
			return 0
		case slices.Contains([]string{".txt", ".json", ".csv", ".yaml", ".xml", ".log"}, filepath.Ext("."+m.Ext)):
			return 2
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(members), func(a, b loop.Member) int { return rank(a) - rank(b) })
}

// pathOfMember returns the path of a sample's file within the export.
func pathOfMember(key, member string, isImage bool) string {
	folder, extension, hasStem := strings.Cut(member, ".")
	if !hasStem { // an imported file is named by its extension alone
		extension = member
	}

	switch {
	case isImage:
		folder = imagesDir
	case folder == string(annotation.Mask):
		folder = "masks"
	case folder == validationDir: // that is the user's own data
		folder = member
	}
	return filepath.Join(folder, key+"."+extension)
}

// oneLine keeps a text on its line of the list.
var oneLine = strings.NewReplacer("\r\n", " ", "\n", " ", "\r", " ")

// finishFiles writes the lists of texts, calls and classes, unless they would be empty.
func finishFiles(_ context.Context, e *Export) error {
	var texts, classes []byte
	var calls callList
	broken := 0
	for record, err := range e.target.imageRecords(e.target.shards...) {
		if err != nil {
			return err
		}
		calls.add(record.File, record.Call, record.NameInCall)
		if record.Class != "" {
			classes = fmt.Appendf(classes, "%s\t%s\n", record.File, oneLine.Replace(record.Class))
		}
		if record.Text != nil {
			text := strings.TrimRight(strings.TrimPrefix(*record.Text, "\uFEFF"), "\r\n")
			broken += lists.OneIf(strings.ContainsAny(text, "\r\n"))
			texts = fmt.Appendf(texts, "%s\t%s\n", record.File, oneLine.Replace(text))
		}
	}

	if broken > 0 {
		e.progress.Note("%d texts have line breaks, which are spaces in %s. The folder text has the originals.", broken, textsFile)
	}
	if err := e.writeList(textsFile, texts); err != nil {
		return err
	}
	if err := calls.write(e); err != nil {
		return err
	}
	return e.writeList(classesFile, classes)
}

func (e *Export) writeList(name string, lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	return writeAtomic(filepath.Join(e.target.dir, name), lines)
}
