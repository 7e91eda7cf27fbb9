package export

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/labelled"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imageconvert"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

// This file writes the first copy of a real example.

// writeFiles writes an example's first copy, and records its line.
func (m *mixer) writeFiles(example *labelled.Example, content *labelled.Content, row *api.Row) (err error) {
	var line bytes.Buffer
	writer := imageWriter{lines: json.NewEncoder(&line), e: m.e}
	if content.Picture != nil {
		err = m.writePicture(&writer, row, example, content.Picture)
	} else {
		err = m.writeMembers(&filesWriter{writer}, row, content.Members)
	}
	m.samples[row.Key] = folderSample{line: line.Bytes()}
	return err
}

func (m *mixer) writePicture(writer *imageWriter, row *api.Row, example *labelled.Example, picture *annotation.Picture) error {
	link, err := m.convertPicture(example, picture)
	if err != nil {
		return err
	}
	m.noteFileType(picture.Name)

	picture.Class = m.spelling[picture.Class]
	picture.Objects, _ = fitPoints(picture.Objects, m.generated) // realClasses has reported the error
	m.dropStrayPoints(picture.Objects)
	for i := range picture.Objects {
		picture.Objects[i].Class = m.spelling[picture.Objects[i].Class]
	}
	if err := writer.addPicture(row, picture, true /* imported */); err != nil {
		return err
	}
	writer.files[0].link = link
	return writer.flush()
}

// convertPicture gives a picture the samples' file type. If it returns a link, that replaces the picture's content.
func (m *mixer) convertPicture(example *labelled.Example, picture *annotation.Picture) (*pendingLink, error) {
	if m.kept == nil {
		image, err := imageconvert.Convert(loop.Member{Ext: picture.Name, Bytes: picture.Content}, m.fileType())
		picture.Name = image.Ext
		picture.Content = image.Bytes
		picture.Orientation = imagefile.Orientation(image.Bytes)
		return nil, err
	}

	image, err := m.kept.get(contentID(example.ImageDigest), m.fileType(), func() (loop.Member, error) {
		content, err := example.Load()
		if err != nil {
			return loop.Member{}, err
		}
		return loop.Member{Ext: content.Picture.Name, Bytes: content.Picture.Content}, nil
	})
	picture.Name = image.Name
	picture.Orientation = image.Orientation
	return &pendingLink{to: m.kept.path(image), digest: image.SHA256}, err
}

func (m *mixer) writeMembers(writer *filesWriter, row *api.Row, members []loop.Member) (err error) {
	main := &members[0]
	if imagefile.HasExtension(main.Ext) {
		*main, err = m.convert(*main)
		m.noteFileType(main.Ext)
	} else { // such as a sound, which belongs in the folder of the samples' sounds
		main.Ext = filepath.Dir(m.record.File) + filepath.Ext("."+main.Ext)
	}
	if err != nil {
		return err
	}

	members = m.chooseReading(members)

	// A list of files and labels does not say whether those are texts or classes, but the samples do.
	text := lists.Find(members, func(member *loop.Member) bool { return member.Ext == textMember })
	needsClass := m.record.Class != "" && m.record.Text == nil && annotation.StatedClass(members) == ""
	if text != nil && needsClass {
		text.Ext = "class.txt"
	}
	return writer.write([]entry{{row: row, sample: &api.Sample{Members: members}}}, nil)
}

// chooseReading reduces an example whose table was read both as rows and as standard labels to the samples' form.
func (m *mixer) chooseReading(members []loop.Member) []loop.Member {
	ofSample := lists.Set(lists.Map(lists.SortedKeys(m.record.Others), filepath.Dir))
	isInSample := func(name string) bool { return ofSample[filepath.Dir(pathOfMember("", name, false /* isImage */))] }
	hasRows := slices.ContainsFunc(members, func(member loop.Member) bool { return member.Ext == folder.RowsMember })
	surplus := []string{folder.RowsMember}
	if isInSample(folder.RowsMember) {
		surplus = []string{"boxes.json", "keypoints.json", textMember}
	}

	kept := lists.Filter(members, func(member loop.Member) bool {
		return !hasRows || isInSample(member.Ext) || !slices.Contains(surplus, member.Ext)
	})
	if len(kept) == 1 { // it would have no label
		return members
	}
	return kept
}

func (m *mixer) fileType() string { return filepath.Ext(m.record.File) }

func (m *mixer) noteFileType(name string) {
	m.noteMissing([]string{"*" + filepath.Ext(name)}, []string{"*" + m.fileType()})
}

// convert gives an image the samples' file type.
func (m *mixer) convert(image loop.Member) (loop.Member, error) {
	if m.kept == nil {
		return imageconvert.Convert(image, m.fileType())
	}
	kept, err := m.kept.get(contentID(sha256.Sum256(image.Bytes)), m.fileType(), func() (loop.Member, error) { return image, nil })
	if err != nil {
		return image, err
	}
	content, err := os.ReadFile(m.kept.path(kept))
	return loop.Member{Ext: kept.Name, Bytes: content}, err
}

// linkOrCopy gives a file a second name, or copies it on a file system without hard links.
func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return writeAtomic(to, content)
}
