// Package callfiles carries the files that a generator's call has written for all its samples, such as a table or a log.
//
// The samples of a call are judged and stored separately, and any of them may be rejected. So each gets one further
// member: a zip archive of those files, whose comment identifies the call and the sample's place in it. The member is
// no part of the sample's content, and a log in it may differ each time. Code that compares samples uses [Without].
package callfiles

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
)

const (
	// Member is the name of the archive.
	Member = "hone-call.zip"
	// LabelsMember is its name if a file may have labels that Hone cannot read, and that a camera could make false.
	LabelsMember = "hone-call-labels.zip"

	// maxBytes bounds the files of one call.
	maxBytes = sample.MaxSampleBytes / 4
	// If the archives of all samples would exceed maxRepeatedBytes, only some have the files, but at least minCopies.
	maxRepeatedBytes = 4 << 20
	minCopies        = 4
)

// IsMember reports whether a sample's member is the archive.
func IsMember(m loop.Member) bool { return m.Ext == Member || m.Ext == LabelsMember }

// Without returns the members that are the sample's own.
func Without(members []loop.Member) []loop.Member {
	if !slices.ContainsFunc(members, IsMember) {
		return members
	}
	return slices.DeleteFunc(slices.Clone(members), IsMember)
}

// Call has the files of one call.
type Call struct {
	id      string
	archive *zip.Reader
	// step is the distance between the samples whose archives have the files.
	step int
}

// Pack reads the files of a call that has made some samples. The seed tells calls with equal files apart.
func Pack(dir fs.FS, paths []string, seed uint64, samples int) (*Call, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	remaining := int64(maxBytes)
	for _, name := range paths {
		size, err := addFile(archive, dir, name, remaining)
		if err != nil {
			return nil, err
		}
		remaining -= size
	}
	if err := archive.Close(); err != nil {
		return nil, err
	}

	reader, err := zip.NewReader(bytes.NewReader(packed.Bytes()), int64(packed.Len()))
	copies := max(minCopies, maxRepeatedBytes/packed.Len())
	return &Call{
		id:      fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(packed.Bytes(), seed))),
		archive: reader,
		step:    max(1, samples/copies),
	}, err
}

func addFile(archive *zip.Writer, dir fs.FS, name string, limit int64) (size int64, _ error) {
	info, err := fs.Lstat(dir, name)
	switch {
	case err != nil:
		return 0, err
	case !info.Mode().IsRegular():
		return 0, fmt.Errorf("%q is no regular file", name)
	case info.Size() > limit:
		return 0, fmt.Errorf("with %q, they have more than %s", name, humanize.Size(maxBytes))
	}

	content, err := fs.ReadFile(dir, name)
	if err != nil {
		return 0, err
	}
	entry, err := archive.Create(name)
	if err != nil {
		return 0, err
	}
	_, err = entry.Write(content)
	return info.Size(), err
}

// ArchiveOf returns the member of the call's n-th sample, from 0. own is the path by which the call knows that sample.
func (c *Call) ArchiveOf(n int, own string) ([]byte, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	if err := archive.SetComment(path.Join(c.id, own)); err != nil {
		return nil, err
	}
	if n%c.step == 0 {
		for _, file := range c.archive.File {
			if err := archive.Copy(file); err != nil {
				return nil, err
			}
		}
	}
	err := archive.Close()
	return packed.Bytes(), err
}

// Archive is an opened member.
type Archive struct {
	// CallID is the same for the samples of a call, and can name a folder. Own is the argument of [Call.ArchiveOf].
	CallID, Own string

	files []*zip.File
}

// Open reads a member's list of files. It rejects paths that would leave the call's folder.
func Open(member []byte) (*Archive, error) {
	reader, err := zip.NewReader(bytes.NewReader(member), int64(len(member)))
	if err != nil {
		return nil, err
	}
	id, own, hasID := strings.Cut(reader.Comment, "/")
	isOutside := func(file *zip.File) bool { return !fs.ValidPath(file.Name) || file.Name == "." }
	if !hasID || !fs.ValidPath(reader.Comment) || slices.ContainsFunc(reader.File, isOutside) {
		return nil, zip.ErrInsecurePath
	}
	return &Archive{CallID: id, Own: own, files: reader.File}, nil
}

// HasFiles is false if the files are only in the archives of the call's other samples.
func (a *Archive) HasFiles() bool { return len(a.files) > 0 }

// Files returns the contents by their paths.
func (a *Archive) Files() (map[string][]byte, error) {
	contents := map[string][]byte{}
	remaining := uint64(maxBytes)
	for _, file := range a.files {
		if file.UncompressedSize64 > remaining { // the reader fails if the content exceeds this size
			return nil, fmt.Errorf("its files have more than %s", humanize.Size(maxBytes))
		}
		remaining -= file.UncompressedSize64

		entry, err := file.Open()
		if err != nil {
			return nil, err
		}
		contents[file.Name], err = io.ReadAll(entry)
		entry.Close()
		if err != nil {
			return nil, err
		}
	}
	return contents, nil
}
