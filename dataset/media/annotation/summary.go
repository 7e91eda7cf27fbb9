package annotation

import (
	"cmp"
	"encoding/json"
	"image"
	"math"
	"regexp"
	"slices"
	"strconv"

	"hone/internal/lists"
	"hone/loop"
)

// Summary describes a sample's labels by a few values. A number that is unknown is NaN.
type Summary struct {
	// Class is the class of the whole sample, or "".
	Class string
	// Objects is the number of listed objects or, without a list, of the mask's connected regions.
	Objects float64
	// Size is the mean share of the image that an object covers.
	Size float64
	// Contrast is the absolute difference between an object's mean colour and the mean colour just around it, relative
	// to that colour's brightness, and averaged over the objects.
	Contrast float64
	// Background is the mean brightness just around the objects.
	Background float64
}

// maxLabelBytes is the size of the largest text file that Summarise parses.
const maxLabelBytes = 1 << 20

// maskName matches the names that generators commonly give a mask, such as defect_mask.png.
var maskName = regexp.MustCompile(`^(.*[._-])?(masks?|seg|segmentation|labels?)\.(png|tiff?)$`)

// Summarise describes the labels among a sample's members. img is the upright main image; without it, Contrast and the
// Size of boxes are unknown. Unlike [Read], Summarise ignores invalid files, and accepts common variants: a class or
// boxes in label.json, and masks with colours, another size or a similar name.
func Summarise(members []loop.Member, img image.Image) Summary {
	class, objects := readTextLabels(members)
	summary := Summary{
		Class:      class,
		Objects:    math.NaN(),
		Size:       math.NaN(),
		Contrast:   math.NaN(),
		Background: math.NaN(),
	}
	if objects != nil {
		summary.Objects = float64(len(objects))
	}

	// Mark the objects on a coarse grid over the image: from the mask if there is one, and otherwise from their boxes.
	hasImage := img != nil && !img.Bounds().Empty()
	var grid *objectGrid
	switch mask := findMask(members); {
	case mask != nil:
		parts := mask.regions()
		grid = gridOfMask(parts, mask.Size)
		if objects == nil {
			summary.Objects = float64(len(parts))
		}
	case hasImage && len(objects) > 0:
		grid = gridOfBoxes(objects, img.Bounds().Size())
	default:
		return summary
	}

	regions := grid.regions()
	if summary.Objects == 0 || len(regions) == 0 {
		return summary
	}

	summary.Size = grid.area / float64(grid.pixels.X*grid.pixels.Y) / summary.Objects
	if hasImage {
		summary.Contrast, summary.Background = grid.contrast(regions, img)
	}
	return summary
}

// StatedClass returns the class in a sample's file of the kind [Class], or "" if it has no valid one.
func StatedClass(members []loop.Member) string {
	class, _ := readTextLabels(lists.Filter(members, func(m loop.Member) bool { return KindOf(m.Ext) == Class }))
	return class
}

// readTextLabels returns a sample's class and its objects, which are nil if no valid file lists them. The standard
// files take precedence over label.json, and boxes over keypoints.
func readTextLabels(members []loop.Member) (string, []Object) {
	var class, labelClass string
	var boxes, keypoints, labelBoxes []Object
	for _, m := range members {
		switch kind := KindOf(m.Ext); {
		case len(m.Bytes) > maxLabelBytes:
		case kind == Class, m.Ext == "cls":
			class, _ = readClass(m.Ext, m.Bytes)
			class = cmp.Or(class, scalarText(m.Bytes))
		case kind == Boxes:
			boxes, _ = readBoxes(m.Ext, m.Bytes)
		case kind == Keypoints:
			keypoints, _ = readKeypoints(m.Ext, m.Bytes)
		case m.Ext == "label.json":
			labelClass, labelBoxes = readFreeLabel(m)
		}
	}

	class = cmp.Or(class, labelClass)
	switch {
	case boxes != nil:
		return class, boxes
	case keypoints != nil:
		return class, keypoints
	}
	return class, labelBoxes
}

// readFreeLabel looks for a class and boxes in a JSON file whose format is up to the generator.
func readFreeLabel(m loop.Member) (string, []Object) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(m.Bytes, &fields) != nil {
		return scalarText(m.Bytes), nil
	}
	boxes, _ := readBoxes(m.Ext, fields["boxes"])
	return cmp.Or(scalarText(fields["class"]), scalarText(fields["label"])), boxes
}

// scalarText returns a JSON string, boolean or whole number as text, and "" for anything else.
func scalarText(content []byte) string {
	var value any
	if json.Unmarshal(content, &value) != nil {
		return ""
	}

	switch value := value.(type) {
	case string:
		return value
	case bool:
		return strconv.FormatBool(value)
	case float64:
		if value == math.Trunc(value) {
			return strconv.FormatFloat(value, 'f', 0, 64)
		}
	}
	return ""
}

// findMask decodes mask.png or else the first member with a similar name. It returns nil if that fails.
func findMask(members []loop.Member) *Plane {
	i := slices.IndexFunc(members, func(m loop.Member) bool { return KindOf(m.Ext) == Mask })
	if i < 0 {
		i = slices.IndexFunc(members, func(m loop.Member) bool { return maskName.MatchString(m.Ext) })
	}
	if i < 0 {
		return nil
	}

	mask, _ := MaskMeaning{Kind: Binary}.ReadPlane(members[i]) // this kind accepts any smoothed edge
	return mask
}
