package annotation

import (
	"fmt"
	"slices"

	"hone/loop"
)

// Picture is a sample's image together with its annotations.
type Picture struct {
	// Name and Content are the image file's name and bytes.
	Name    string
	Content []byte
	// Width and Height are the size after applying Orientation, the EXIF orientation (1 if there is none).
	Width, Height, Orientation int
	// Class is the class of the whole image, or "" if the sample has no class file.
	Class   string
	Objects []Object
	// MaskValues has each object's value in the mask, if no other file lists the objects.
	MaskValues []MaskValue
	// MaskDoubt is set only if the meaning of those values is not declared.
	MaskDoubt MaskDoubt `json:"-"`
	// Kinds lists the kinds of the sample's files, sorted.
	Kinds []Kind
	// OutOfBounds counts the labels that Read clipped.
	OutOfBounds OutOfBounds
}

// Read parses and merges a sample's files, and clips its objects to the image. It returns nil for a sample without an
// image.
func Read(members []loop.Member) (*Picture, error) { return MaskMeaning{}.Read(members) }

// Read is the function [Read] for masks with this meaning.
func (m MaskMeaning) Read(members []loop.Member) (*Picture, error) {
	p, files, err := readWithoutMask(members)
	if p == nil { // an error, or no image
		return nil, err
	}

	switch mask, hasMask := files[Mask]; {
	case hasMask && p.listsObjects():
		err = p.addMask(mask)
	case hasMask:
		err = p.addObjectsOfMask(mask, m)
	}
	if err != nil {
		return nil, err
	}

	for i := range p.Objects {
		p.Objects[i].dropPlaceholders()
		p.Objects[i].deriveBox(p.Height)
		p.OutOfBounds.Add(p.Objects[i].Clip(p.Width, p.Height))
	}
	return p, nil
}

// readWithoutMask is Read without the mask, derived boxes and clipping. It also returns the first file of each kind.
func readWithoutMask(members []loop.Member) (*Picture, map[Kind]loop.Member, error) {
	p := &Picture{}
	files := make(map[Kind]loop.Member)
	for _, m := range members {
		if kind := KindOf(m.Ext); kind != "" && files[kind].Ext == "" {
			files[kind] = m
			p.Kinds = append(p.Kinds, kind)
		}
	}

	slices.Sort(p.Kinds)
	imageFile, ok := files[Image]
	if !ok {
		return nil, nil, nil
	}

	err := p.open(imageFile)
	if err != nil {
		return nil, nil, err
	}

	if m, ok := files[Class]; ok {
		p.Class, err = readClass(m.Ext, m.Bytes)
		if err != nil {
			return nil, nil, err
		}
	}

	if m, ok := files[Boxes]; ok {
		p.Objects, err = readBoxes(m.Ext, m.Bytes)
		if err != nil {
			return nil, nil, err
		}
	}

	if m, ok := files[Keypoints]; ok {
		if err := p.addKeypoints(m, files[Boxes].Ext); err != nil {
			return nil, nil, err
		}
	}
	return p, files, nil
}

// open sets the image, its size and its orientation from a member.
func (p *Picture) open(m loop.Member) error {
	file, err := openImage(m.Ext, m.Bytes)
	if err != nil {
		return err
	}
	p.Name = m.Ext
	p.Content = m.Bytes
	p.Width = file.Width
	p.Height = file.Height
	p.Orientation = file.Orientation
	return nil
}

// addKeypoints attaches keypoints to the objects. The N-th entries of the boxes and keypoints files describe the same
// object. boxesName is the name of the boxes file; if it is "", there is none, and the keypoints define the objects.
func (p *Picture) addKeypoints(m loop.Member, boxesName string) error {
	list, err := readKeypoints(m.Ext, m.Bytes)
	if err != nil {
		return err
	}
	if boxesName == "" {
		p.Objects = list
		return nil
	}

	const remedy = "list the same objects in both, in the same order"
	if len(list) != len(p.Objects) {
		return fileError(m.Ext, fmt.Sprintf("it has %d objects, and %s has %d", len(list), boxesName, len(p.Objects)),
			remedy)
	}

	for i := range list {
		if list[i].Class != p.Objects[i].Class {
			return fileError(m.Ext, fmt.Sprintf("object %d is %s, and %s in %s",
				i+1, list[i].Class, p.Objects[i].Class, boxesName), remedy)
		}
		p.Objects[i].Points = list[i].Points
		p.Objects[i].Order = list[i].Order
		p.Objects[i].Skeleton = list[i].Skeleton
	}
	return nil
}
