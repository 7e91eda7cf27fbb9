package importing

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/mediareader"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop"
	"hone/loop/sample"
)

// This file finds the files that are damaged, empty or still being transferred. An example with such a file is left out
// as a whole, since it would otherwise be stored with missing labels or factors.

// maxDecoders bounds the memory for the images that are decoded at once.
const maxDecoders = 4

// The faults continue the name of a file, as the errors of package imagefile do.
var (
	errEmpty     = errors.New("is empty")
	errOnlyZeros = errors.New("has only zeros")
	errEndsEarly = errors.New("is truncated")
	errAwaited   = errors.New("has not been transferred completely")
	errAbsent    = errors.New("does not exist")
	errIrregular = errors.New("is not a regular file")
	errTooLarge  = fmt.Errorf("exceeds a sample's limit of %s", humanize.Size(sample.MaxSampleBytes))
)

// screening has the faults of a source's files, by path.
type screening struct {
	faults map[string]error
	// companions maps each faulty file to the other files of its example.
	companions map[string][]string
	// transfers is the [folder.Listing].Transfers of a folder.
	transfers map[string]string
}

func (s *screening) isFaulty(file folder.File) bool { return s.faults[file.Path] != nil }

// leftOut returns the faulty files, their companions and the temporary files, as far as they exist.
func (s *screening) leftOut() []string {
	files := lists.Set(lists.SortedKeys(s.transfers))
	for file, fault := range s.faults {
		files[file] = true
		if errors.Is(fault, errAwaited) || errors.Is(fault, errAbsent) {
			delete(files, file)
		}
		for _, companion := range s.companions[file] {
			files[companion] = true
		}
	}
	return lists.SortedKeys(files)
}

// list returns the paths of the root's files, including those that a begun transfer will create.
func (s *Source) list() ([]string, error) {
	if s.keepsFaulty {
		return folder.List(s.files())
	}

	listing, err := folder.Scan(s.files())
	s.screening.transfers = listing.Transfers
	awaited := listing.Awaited()
	for _, file := range awaited {
		s.awaited[file] = true
	}
	return append(listing.Paths, awaited...), err
}

// screen records the faults in the files of some examples.
func (s *Source) screen(ctx context.Context, examples []folder.Example) error {
	if s.keepsFaulty {
		return nil
	}

	defer activity.Begin("Checking the files")()
	faults := make([][]error, len(examples))
	lists.ParallelFor(min(runtime.GOMAXPROCS(0), maxDecoders))(len(examples), func(i int) {
		if ctx.Err() == nil {
			faults[i] = lists.Map(examples[i].Files, func(f folder.File) error { return s.faultOf(&examples[i], f) })
		}
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}

	for _, cause := range s.uncheckedKinds.Range {
		s.Notes = append(s.Notes, fmt.Sprintf("Warning: some files are imported unchecked, because %v", cause))
	}
	s.acceptOpaqueImages(examples, faults)
	leaveMistakesToValidation(faults)
	for i, example := range examples {
		var whole, faulty []string
		for k, file := range example.Files {
			if faults[i][k] == nil {
				whole = append(whole, file.Path)
				continue
			}
			faulty = append(faulty, file.Path)
			s.screening.faults[file.Path] = faults[i][k]
		}
		if faulty != nil {
			s.screening.companions[faulty[0]] = whole
		}
	}
	return nil
}

// acceptOpaqueImages clears the faults of the images in an unknown format if all images are, as encrypted ones would
// be. faults has an entry for each file of each example.
func (s *Source) acceptOpaqueImages(examples []folder.Example, faults [][]error) {
	var opaque []*error
	first := ""
	for i, example := range examples {
		for k, file := range example.Files {
			switch {
			case errors.Is(faults[i][k], imagefile.ErrUnknownFormat):
				if opaque == nil {
					first = file.Path
				}
				opaque = append(opaque, &faults[i][k])
			case faults[i][k] == nil && imagefile.CanVerify(file.Path):
				return
			}
		}
	}

	for _, fault := range opaque {
		*fault = nil
	}
	if opaque != nil {
		s.Notes = append(s.Notes, fmt.Sprintf(
			"Warning: none of the images, such as %s, has a known format. They are imported unchecked.", s.shown(first)))
	}
}

// leaveMistakesToValidation clears the faults of absent and oversized files if no example is whole. The cause is then a
// mistake, such as a wrong root, which the validation explains.
func leaveMistakesToValidation(faults [][]error) {
	isWhole := func(ofExample []error) bool { return errors.Join(ofExample...) == nil }
	if slices.ContainsFunc(faults, isWhole) {
		return
	}
	for _, ofExample := range faults {
		for i, fault := range ofExample {
			if errors.Is(fault, errAbsent) || errors.Is(fault, errTooLarge) {
				ofExample[i] = nil
			}
		}
	}
}

// faultOf returns the reason to leave out a file of an example, or nil. It leaves the user's mistakes, such as a path
// that names a folder, to the validation.
func (s *Source) faultOf(example *folder.Example, file folder.File) error {
	activity.CountFile()
	if s.awaited[filepath.ToSlash(file.Path)] {
		return errAwaited
	}

	info, err := s.files().Stat(file.Path)
	entry, entryErr := s.root.Lstat(file.Path)
	isLink := entryErr == nil && entry.Mode()&fs.ModeSymlink != 0
	switch {
	case isLink && escapesRoot(err):
		return errors.New("is a link that leads out of the folder")
	case isLink && err != nil:
		return errors.New("is a dead link")
	case errors.Is(err, fs.ErrNotExist) && example.Name != "": // it was listed a moment ago
		return errors.New("was removed during the import")
	case errors.Is(err, fs.ErrNotExist): // a table may arrive before the files that it names
		return errAbsent
	case err != nil, info.IsDir() && !isLink:
		return nil //nolint:nilerr // the validation reports it
	case info.Size() > sample.MaxSampleBytes:
		return errTooLarge
	case !info.Mode().IsRegular():
		return errIrregular
	case info.Size() == 0 && (folder.IsBinaryFormat(file.Path) || (example.Files == nil && isDocument(file.Path))):
		return errEmpty
	}

	check := checkOf(example, file)
	if kind := mediafile.KindOf(loop.Member{Ext: file.Ext}); check == nil && kind != "" && kind != mediafile.Array {
		check = func(content []byte) error { return s.checkMedia(loop.Member{Ext: file.Ext, Bytes: content}) }
	}
	if check == nil {
		return s.checkReadable(file.Path)
	}
	content, err := s.read(file.Path)
	switch {
	case err != nil:
		return Unreadable(err)
	case len(content) > 0 && len(bytes.TrimRight(content, "\x00")) == 0: // some programs reserve the space first
		return errOnlyZeros
	case example.Files != nil && isDocument(file.Path) && len(bytes.TrimSpace(content)) == 0: // it says "no labels"
		return nil
	}
	return check(content)
}

// checkMedia decodes a clip, a DICOM file or a volume. Without the libraries, such files are imported unchecked.
func (s *Source) checkMedia(file loop.Member) error {
	kind := mediafile.KindOf(file)
	if _, lacksLibrary := s.uncheckedKinds.Load(kind); lacksLibrary || !mediafile.HasSignature(file.Bytes) {
		return nil
	}

	reading, err := mediareader.Check(context.Background(), file, false /* withPreview */) // it has a time limit
	switch {
	case errors.Is(err, mediareader.ErrUnsupported):
	case err != nil:
		s.uncheckedKinds.Store(kind, err)
	case reading.Damaged:
		return errors.New(reading.Problem)
	}
	return nil
}

func (s *Source) checkReadable(name string) error {
	file, err := s.files().Open(name)
	if err != nil {
		return Unreadable(err)
	}
	return file.Close()
}

// Unreadable wraps [ErrUnreadable] and the cause of a failed system call, without its path.
func Unreadable(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	return fmt.Errorf("%w: %w", ErrUnreadable, err)
}

// checkOf returns the function that checks a file's content, or nil. A document that is an example's only file is a
// sample, which may be incomplete on purpose.
func checkOf(example *folder.Example, file folder.File) func(content []byte) error {
	kind := folder.Type(file.Path)
	isSample := len(example.Files) == 1
	switch {
	case imagefile.CanVerify(kind):
		return imagefile.Verify
	case file.Path == example.Description() && example.Name != "":
		return func(content []byte) error { return checkSidecar(content, isSample) }
	case kind == "json" && !isSample:
		return checkJSON
	case kind == "xml" && !isSample:
		return mediafile.CheckXML
	}
	return nil
}

// checkSidecar requires that a JSON object, from which factors are read, is valid.
func checkSidecar(content []byte, isSample bool) error {
	_, err := parseSidecar(content)
	if err == nil && isSample {
		return nil
	}
	if incomplete := checkJSON(content); incomplete != nil || err == nil {
		return incomplete
	}
	return fmt.Errorf("has invalid JSON: %w", err)
}

// checkJSON rejects only a document that ends early. Other programs may accept what is not strictly JSON, such as NaN.
func checkJSON(content []byte) error {
	var value json.RawMessage
	text, _ := usertext.Decode(content) // a wrong encoding does not hide an early end
	text = bytes.TrimRight(text, "\x00")
	switch err := json.NewDecoder(bytes.NewReader(text)).Decode(&value); {
	case errors.Is(err, io.EOF):
		return errEmpty
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errEndsEarly
	}
	return nil
}

// checkStillWhole rejects an image that a program has begun to overwrite since it was screened.
func (s *Source) checkStillWhole(name string, content []byte) error {
	if s.keepsFaulty || !imagefile.HasExtension(name) || imagefile.Damage(content) == nil {
		return nil
	}
	err := imagefile.Verify(content)
	if err == nil || (errors.Is(err, imagefile.ErrUnknownFormat) && len(content) > 0) {
		return nil
	}
	return fmt.Errorf("%q changed during the import, and now %w: import again", name, err)
}

func isDocument(file string) bool { return slices.Contains([]string{"json", "xml"}, folder.Type(file)) }

// detachEmptyDocuments takes the empty JSON and XML files out of the examples that have an image, and returns them. Some
// tools write such a file for an image without objects.
func (s *Source) detachEmptyDocuments(examples []folder.Example) (detached []string) {
	for i := range examples {
		if s.keepsFaulty || mainImages(examples[i:i+1]) == nil {
			continue
		}
		examples[i].Files = slices.DeleteFunc(examples[i].Files, func(file folder.File) bool {
			if !isDocument(file.Path) || s.awaited[filepath.ToSlash(file.Path)] {
				return false
			}
			info, err := s.files().Stat(file.Path)
			isEmpty := err == nil && info.Size() == 0
			if isEmpty {
				detached = append(detached, file.Path)
			}
			return isEmpty
		})
	}
	return detached
}

// screenUnpaired screens the documents that belong to no example. One whose image is still to come would otherwise keep
// the labels of all other images from being read.
func (s *Source) screenUnpaired(paths []string) {
	for _, file := range paths {
		if s.keepsFaulty || !isDocument(file) {
			continue
		}
		fault := s.faultOf(&folder.Example{}, folder.File{Path: file})
		if fault != nil && !errors.Is(fault, errTooLarge) { // the labels of a whole folder may be large
			s.screening.faults[file] = fault
		}
	}
}

// screenRows screens the files that the rows of a table name.
func (s *Source) screenRows(ctx context.Context) error {
	var examples []folder.Example
	for example, err := range s.examples {
		if err == nil && example.files != nil { // the import reports an error
			examples = append(examples, folder.Example{Files: example.files}) // without a name: it has no sidecar
		}
	}
	return s.screen(ctx, examples)
}

// skipFaulty removes the examples that have a faulty file, and names what is left out.
func (s *Source) skipFaulty() {
	all := s.examples
	s.examples = func(yield func(*labelledExample, error) bool) {
		for example, err := range all {
			isFaulty := example != nil && slices.ContainsFunc(example.files, s.screening.isFaulty)
			if !isFaulty && !yield(example, err) {
				return
			}
		}
	}

	var lines []string
	for _, file := range lists.SortedKeys(s.screening.transfers) {
		lines = append(lines,
			fmt.Sprintf("Warning: left out %s, which is the temporary file of a transfer.", s.shown(file)))
	}
	for _, file := range lists.SortedKeys(s.screening.faults) {
		fault := s.screening.faults[file]
		companions := humanize.List(lists.Map(s.screening.companions[file], s.shown))
		switch {
		case !errors.Is(fault, errAwaited):
			lines = append(lines, fmt.Sprintf("Warning: left out %s, which %s%s.",
				s.shown(file), humanize.Printable(fault.Error()), humanize.Optional("; and with it %s", companions)))
		case companions != "":
			lines = append(lines, fmt.Sprintf("Warning: left out %s, because %s %s.", companions, s.shown(file), fault))
		}
	}
	if lines == nil {
		return
	}

	leftOut := s.screening.leftOut()
	s.LeftOut = append(leftOut, s.LeftOut...)
	s.Notes = append(s.Notes, lines...)
	s.Notes = append(s.Notes, fmt.Sprintf(
		"Left out %s for these reasons. Once they are whole, the same import adds them in a new version.",
		humanize.Count(len(leftOut), "file")))
}

// shown returns the path of one of the root's files for a message.
func (s *Source) shown(file string) string {
	return humanize.Printable(filepath.Join(s.root.Name(), filepath.FromSlash(file)))
}
