package importing

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hone/dataset/files/importing/folder"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// labelledExample is an example's files and metadata.
type labelledExample struct {
	id string
	// location locates the example in the user's data, for error messages.
	location string
	// files have paths relative to the source's root.
	files []folder.File
	// values holds the example's metadata from a table row or JSON file, by column.
	values map[string]any
	// label is the member label.json, if there is one.
	label []byte
	// lines is the member txt, if the YOLO labels are not among the files.
	lines []byte
	// listed has the member with the label from a list, if there is one.
	listed []loop.Member
	// load, if set, returns all members.
	load func() ([]loop.Member, error)
}

// factor returns the example's value for a factor, or nil. The value is a number if the factor is numeric and the value
// parses as one, and a string otherwise.
func (x *labelledExample) factor(f *loop.Factor) any {
	switch v := x.values[f.Name].(type) {
	case string:
		if v == "" {
			return nil
		}
		if f.Kind == space.Numeric {
			if number, err := strconv.ParseFloat(v, 64); err == nil {
				return number
			}
		}
		return v
	case json.Number:
		number, err := v.Float64()
		switch {
		case f.Kind == space.Numeric && err == nil:
			return number
		case err == nil && number == float64(int64(number)): // a whole number
			return strconv.FormatInt(int64(number), 10) // tools without nullable integers write 3 as 3.0
		}
		return v.String()
	case bool:
		return strconv.FormatBool(v)
	case nil:
		return nil
	default:
		return fmt.Sprint(v)
	}
}

// Options supply settings that cannot be inferred from the folder or table.
type Options struct {
	// Root is the folder that contains a table's files. It defaults to the table's folder.
	Root string
	// Path and ID name the table columns with an example's file path and ID. If empty, the conventional column names
	// are tried.
	Path, ID string
	// Ignore lists the columns to skip.
	Ignore []string
	// Members lists the file name parts that identify a member of an example, such as seg in x.seg.png. If it is nil,
	// package folder infers them; if it is empty but not nil, there are none.
	Members []string
	// Rename renames members, for example png to image.png.
	Rename map[string]string
	// KeepFaulty keeps the examples whose files are damaged or incomplete, and the temporary files of transfers.
	KeepFaulty bool
	// Read converts a table into files under dir. It is injected because its implementation, in package tablefile,
	// needs cgo.
	Read func(ctx context.Context, name, dir string) (*ExampleTable, error)
}

// OptionError is the error for an option that does not apply to the source, such as a table option for a folder.
type OptionError struct{ problem string }

func (m *OptionError) Error() string { return m.problem }

// renameMembers wraps examples so that their members are renamed according to newNames.
func renameMembers(
	examples iter.Seq2[*labelledExample, error], newNames map[string]string,
) iter.Seq2[*labelledExample, error] {
	return func(yield func(*labelledExample, error) bool) {
		for example, err := range examples {
			if err == nil {
				example.files = slices.Clone(example.files)
				for i, f := range example.files {
					example.files[i].Ext = cmp.Or(newNames[f.Ext], f.Ext)
				}
			}
			if !yield(example, err) {
				return
			}
		}
	}
}

// optionErrorf returns an [OptionError].
func optionErrorf(format string, args ...any) error {
	return &OptionError{fmt.Sprintf(format, args...)}
}

// Source is a folder or table of labelled data.
type Source struct {
	name string
	// root contains all files. Neither a symbolic link nor ".." can escape it.
	root *os.Root
	// examples yields the same examples in the same order in every iteration. A *loop.Error concerns one example, and
	// iteration continues; any other error is fatal.
	examples iter.Seq2[*labelledExample, error]
	// LeftOut lists the folder's files that belong to no example. Notes tell the user about guesses that may be wrong.
	LeftOut, Notes []string
	// keepsNamePart is set if all files of a table have the same part before their type, such as seg in x.seg.png.
	keepsNamePart bool
	// classes are the classes that COCO or YOLO labels declare, and classIDs their IDs in the source. classNumberBase is
	// the number from which that format counts its classes: 1 for COCO, 0 for YOLO.
	classes         []loop.ObjectClass
	classIDs        []string
	classNumberBase int
	tempDir         string // temporary directory for a table's rows; "" for other sources

	// keepsFaulty is Options.KeepFaulty. awaited has the files that a begun transfer will create.
	keepsFaulty bool
	awaited     map[string]bool
	screening   screening
	// uncheckedKinds maps each kind of media file that this machine cannot read to the error that says why.
	uncheckedKinds sync.Map
}

func (s *Source) files() rootFiles { return rootFiles{s.root} }

// Paths returns the paths of the examples' files.
func (s *Source) Paths() (paths []string) {
	for example, err := range s.examples {
		if err != nil || s.root == nil { // the import reports the error
			break
		}
		for _, f := range example.files {
			paths = append(paths, filepath.Join(s.root.Name(), f.Path))
		}
	}
	return paths
}

// Close releases the root and removes temporary files.
func (s *Source) Close() {
	if s.root != nil {
		_ = s.root.Close() // read-only, so the error does not matter
	}
	if s.tempDir != "" {
		_ = os.RemoveAll(s.tempDir)
	}
}

// pathColumns are the conventional names of the file path column, in order of preference.
var pathColumns = []string{
	"path", "file", "file_name", "image", "file_path", "image_path", "image_file", "img", "img_path",
}

// Open opens a folder or a table, or standard input if name is "-". The caller must close the Source.
func Open(ctx context.Context, name string, space *loop.Space, o Options) (_ *Source, err error) {
	isDir := false
	root := o.Root
	if name != "-" {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		isDir = info.IsDir()
	}

	s := &Source{
		name:        name,
		keepsFaulty: o.KeepFaulty,
		awaited:     map[string]bool{},
		screening:   screening{faults: map[string]error{}, companions: map[string][]string{}},
	}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()

	// The root is the folder itself or, for a table, --root or else the table's folder.
	if isDir {
		if table := metadataOf(name); table != "" && (o.Root != "" || o.Members != nil) {
			return Open(ctx, filepath.Join(name, table), space, o)
		}
		if o.Root != "" {
			return nil, optionErrorf("--root applies to a table, and %s is a folder without %s",
				name, strings.Join(folder.Metadata, " or "))
		}
		root = name
	} else if root == "" {
		root = filepath.Dir(name)
	}

	s.root, err = os.OpenRoot(root)
	if err != nil {
		return nil, err
	}

	// Set s.examples according to the kind of source. coco is nil unless name is a file of COCO annotations.
	coco, err := openIfCOCO(name)
	switch {
	case err != nil:
	case isDir:
		err = s.openFolder(ctx, space, o)
	case o.Members != nil:
		err = optionErrorf("--members applies to a folder, and %s is a table", name)
	case coco != nil:
		err = s.openCOCO(ctx, coco, name, s.relativeToRoot(name), space, o)
	default:
		err = s.openTable(ctx, space, o)
	}
	if err != nil {
		return nil, err
	}

	s.skipFaulty()
	if len(o.Rename) > 0 {
		s.examples = renameMembers(s.examples, o.Rename)
	}
	return s, nil
}

// relativeToRoot returns a file's path relative to the root. The file may be outside the root.
func (s *Source) relativeToRoot(name string) string {
	root, _ := filepath.Abs(s.root.Name()) // if this fails, name is used as it is
	file, _ := filepath.Abs(name)
	if relative, err := filepath.Rel(root, file); err == nil {
		name = relative
	}
	return filepath.ToSlash(name)
}

// resolvePath converts a path from a table to a path relative to the root. It rejects paths outside the root.
func (s *Source) resolvePath(tablePath string) (string, error) {
	name := filepath.Clean(filepath.FromSlash(tablePath))
	if strings.Contains(name, `\`) {
		if _, err := s.root.Stat(name); err != nil { // the table was written on Windows
			name = filepath.Clean(filepath.FromSlash(strings.ReplaceAll(name, `\`, "/")))
		}
	}

	if filepath.IsAbs(name) {
		root, err := filepath.Abs(s.root.Name())
		if err != nil {
			return "", err
		}
		name, err = filepath.Rel(root, name)
		if err != nil {
			return "", err
		}
	}

	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("%q is outside %s (--root names another folder)", tablePath, s.root.Name())
	}
	return name, nil
}

// checkedSize returns a file's size, or an error if the file cannot be a member of an example.
func (s *Source) checkedSize(name string) (int64, error) {
	info, err := s.files().Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, fmt.Errorf("there is no file %q in %s", name, s.root.Name())
	case escapesRoot(err):
		return 0, fmt.Errorf("%q is outside %s", name, s.root.Name())
	case err != nil:
		return 0, err
	case !info.Mode().IsRegular():
		return 0, fmt.Errorf("%q is not a regular file", name)
	case folder.Type(name) == "" && !folder.IsBareDICOM(s.files(), name):
		return 0, fmt.Errorf("%q has no extension, which is needed as its member name", name)
	case info.Size() > sample.MaxSampleBytes:
		return 0, fmt.Errorf("%q has %s; a sample has at most %s",
			name, humanize.Size(info.Size()), humanize.Size(sample.MaxSampleBytes))
	}

	return info.Size(), nil
}

// read returns the content of a file within the root. The read is bounded even if the file grows after its size was
// checked.
func (s *Source) read(name string) ([]byte, error) {
	size, err := s.checkedSize(name)
	if err != nil {
		return nil, err
	}

	f, err := s.files().Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	content := bytes.NewBuffer(make([]byte, 0, size+1))
	if _, err := io.Copy(content, io.LimitReader(f, sample.MaxSampleBytes+1)); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return content.Bytes(), nil
}

// memberFile assigns a member name to a table's file. All files of a column get the same kind of name: seg.png if all
// of them end in .seg.png, and otherwise png.
func (s *Source) memberFile(name string) folder.File {
	if folder.IsBareDICOM(s.files(), name) {
		return folder.File{Path: name, Ext: "dcm"}
	}
	if s.keepsNamePart {
		return folder.File{Path: name, Ext: folder.Extension(name)}
	}
	return folder.File{Path: name, Ext: folder.Type(name)}
}

// members reads the files of an example.
func (s *Source) members(x *labelledExample) ([]loop.Member, error) {
	if x.load != nil {
		return x.load()
	}

	var members []loop.Member
	for _, f := range x.files {
		content, err := s.read(f.Path)
		if err != nil {
			return nil, err
		}
		if err := s.checkStillWhole(f.Path, content); err != nil {
			return nil, err
		}
		members = append(members, loop.Member{Ext: f.Ext, Bytes: content})
	}

	if x.lines != nil {
		members = append(members, loop.Member{Ext: "txt", Bytes: x.lines})
	}
	if x.label != nil {
		members = append(members, loop.Member{Ext: "label.json", Bytes: x.label})
	}
	return append(members, x.listed...), nil
}
