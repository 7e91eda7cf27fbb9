package annotation

import (
	"bytes"
	"fmt"
	"image"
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
	// Declares lists the kinds of the sample's files, sorted.
	Declares []Kind
}

// Read parses and merges a sample's files. It returns nil for a sample without an image.
func Read(members []loop.Member) (*Picture, error) {
	p := &Picture{}
	files := make(map[Kind]loop.Member)
	for _, m := range members {
		if kind := KindOf(m.Ext); kind != "" && files[kind].Ext == "" {
			files[kind] = m
			p.Declares = append(p.Declares, kind)
		}
	}
	slices.Sort(p.Declares)
	picture, ok := files[Image]
	if !ok {
		return nil, nil
	}
	err := p.open(picture)
	if err != nil {
		return nil, err
	}
	if m, ok := files[Class]; ok {
		if p.Class, err = readClass(m.Ext, m.Bytes); err != nil {
			return nil, err
		}
	}
	if m, ok := files[Boxes]; ok {
		if p.Objects, err = readBoxes(m.Ext, m.Bytes); err != nil {
			return nil, err
		}
	}
	if m, ok := files[Keypoints]; ok {
		if err := p.addKeypoints(m, files[Boxes].Ext); err != nil {
			return nil, err
		}
	}
	for i := range p.Objects {
		const remedy = "give it in pixels, from the left upper corner"
		o := &p.Objects[i]
		beyond := func(file Kind, what string) error {
			return fileError(files[file].Ext, fmt.Sprintf("%s of object %d, %s, lies beyond the picture of %d x %d pixels", what, i+1, o.Class, p.Width, p.Height), remedy)
		}
		if !o.clipBox(float64(p.Width), float64(p.Height)) {
			return nil, beyond(Boxes, "the box")
		}
		if name, ok := o.clipPoints(float64(p.Width), float64(p.Height)); !ok {
			return nil, beyond(Keypoints, "the point "+name)
		}
	}
	if m, ok := files[Mask]; ok {
		if err := p.addMask(m, len(p.Objects) > 0 || files[Boxes].Ext != "" || files[Keypoints].Ext != ""); err != nil {
			return nil, err
		}
	}
	for i := range p.Objects {
		p.Objects[i].deriveBox(p.Height)
	}
	return p, nil
}

// open sets the image, its size and its orientation from a member.
func (p *Picture) open(m loop.Member) error {
	config, err := sizeOf(m.Ext, m.Bytes)
	if err != nil {
		return err
	}
	p.Name, p.Content, p.Width, p.Height, p.Orientation = m.Ext, m.Bytes, config.Width, config.Height, Orientation(m.Bytes)
	if p.Orientation >= 5 {
		p.Width, p.Height = p.Height, p.Width
	}
	return nil
}

// addKeypoints attaches keypoints to the objects. The N-th entries of the boxes and keypoints files describe the same
// object.
func (p *Picture) addKeypoints(m loop.Member, boxes string) error {
	list, err := readKeypoints(m.Ext, m.Bytes)
	if err != nil {
		return err
	}
	if boxes == "" {
		p.Objects = list
		return nil
	}
	if len(list) != len(p.Objects) {
		return fileError(m.Ext, fmt.Sprintf("it has %d objects, and %s has %d", len(list), boxes, len(p.Objects)), "list the same objects in both, in one order")
	}
	for i := range list {
		if list[i].Class != p.Objects[i].Class {
			return fileError(m.Ext, fmt.Sprintf("object %d is %s, and %s in %s", i+1, list[i].Class, p.Objects[i].Class, boxes), "list the same objects in both, in one order")
		}
		p.Objects[i].Points, p.Objects[i].Order, p.Objects[i].Skeleton = list[i].Points, list[i].Order, list[i].Skeleton
	}
	return nil
}

// addMask assigns the mask's pixels to the objects: value N belongs to the N-th object. If no file lists objects, each
// distinct value becomes an object of the image's class.
func (p *Picture) addMask(m loop.Member, listed bool) error {
	if err := checkSingleChannel(m.Ext, m.Bytes); err != nil {
		return err
	}
	plane, _, err := image.Decode(bytes.NewReader(m.Bytes))
	if err != nil {
		return fileError(m.Ext, "it is a broken picture: "+err.Error(), "")
	}
	if size := plane.Bounds().Size(); size != image.Pt(p.Width, p.Height) {
		return fileError(m.Ext, fmt.Sprintf("it has %d x %d pixels, and %s %d x %d", size.X, size.Y, p.Name, p.Width, p.Height), "make both equally large")
	}
	class := p.Class
	if class == "" {
		class = "object"
	}
	// The decoder scales grey values of 1, 2 and 4 bits to 8 bits.
	const depthAt = 24
	step := 1
	if _, grey := plane.(*image.Gray); grey && bytes.HasPrefix(m.Bytes, []byte(pngMagic)) && m.Bytes[depthAt] < 8 {
		step = 255 / (1<<m.Bytes[depthAt] - 1)
	}
	for i := range p.Width * p.Height {
		value := valueAt(plane, i/p.Height, i%p.Height) / step
		if value == 0 {
			continue
		}
		if value > len(p.Objects) && listed {
			return fileError(m.Ext, fmt.Sprintf("it has the value %d, and there are %d objects", value, len(p.Objects)), "0 is the background, and N the N-th object")
		}
		for value > len(p.Objects) {
			p.Objects = append(p.Objects, Object{Class: class})
		}
		o := &p.Objects[value-1]
		if last := len(o.Runs) - 1; last >= 0 && o.Runs[last].From+o.Runs[last].Length == i {
			o.Runs[last].Length++
		} else {
			o.Runs = append(o.Runs, Run{From: i, Length: 1})
		}
	}
	if !listed { // drop the placeholders for values that no pixel has
		p.Objects = slices.DeleteFunc(p.Objects, func(o Object) bool { return o.Runs == nil })
	}
	for i := range p.Objects {
		if p.Objects[i].Runs == nil {
			p.Objects[i].Runs = []Run{}
		}
	}
	return nil
}

func valueAt(plane image.Image, x, y int) int {
	at := plane.Bounds().Min.Add(image.Pt(x, y))
	switch plane := plane.(type) {
	case *image.Paletted:
		return int(plane.ColorIndexAt(at.X, at.Y))
	case *image.Gray16:
		return int(plane.Gray16At(at.X, at.Y).Y)
	case *image.Gray:
		return int(plane.GrayAt(at.X, at.Y).Y)
	}
	r, _, _, _ := plane.At(at.X, at.Y).RGBA()
	return int(r >> 8)
}

// CheckAll returns an error if any file is invalid for its kind, or if the files are inconsistent with each other.
func CheckAll(members []loop.Member) error {
	for _, m := range members {
		if err := Check(m.Ext, m.Bytes); err != nil {
			return err
		}
	}
	_, err := Read(members)
	return err
}
