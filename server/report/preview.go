package report

import (
	"bytes"
	"image"
	"strings"
	"unicode/utf8"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/internal/lists"
	"hone/loop"
)

// Limits of a preview.
const (
	previewBytes   = 16 << 10 // of text, in all files together
	previewClasses = 50
)

// Preview describes a sample's image, labels and text.
func Preview(members []loop.Member) api.SamplePreview {
	out := api.SamplePreview{Files: []api.PreviewFile{}}
	img, m, err := decodeImage(members)
	if img != nil {
		out.Image = describeImage(img, m)
		var labels *annotation.Picture
		labels, err = readLabels(members)
		if labels != nil {
			nameMaskValues(labels)
			out.Class = labels.Class
			out.Objects = countObjects(labels.Objects)
		}
	} else if err == nil {
		out.Image, err = describeFrame(members)
	}

	if err != nil {
		out.Problem = err.Error()
	}

	texts := lists.Count(members, func(m loop.Member) bool { return isText(m.Bytes) })
	for _, m := range members {
		file := api.PreviewFile{Member: m.Ext, Bytes: len(m.Bytes)}
		file.Clip = mediafile.KindOf(m) == mediafile.Clip && !imagefile.HasExtension(m.Ext)
		if isText(m.Bytes) {
			addText(&file, m, previewBytes/texts) // the text files share the limit equally
		}
		out.Files = append(out.Files, file)
	}
	return out
}

func describeImage(img image.Image, file loop.Member) *api.PreviewImage {
	size := uprightSize(img, file)
	shown := &api.PreviewImage{Member: file.Ext, Width: size.X, Height: size.Y, Bits: 8}
	if low, high, is16Bit := imagefile.ValueRange(img); is16Bit {
		shown.Bits = 16
		shown.Low = low
		shown.High = high
	}
	return shown
}

// describeFrame describes what stands in for a missing image, or returns nil.
func describeFrame(members []loop.Member) (*api.PreviewImage, error) {
	img, reading, name, err := decodeFrame(members, 0)
	if img == nil {
		return nil, err
	}
	shown := describeImage(img, loop.Member{Ext: name})
	shown.Frames = reading.Frames
	shown.Window = reading.Window
	shown.Level = reading.Level
	return shown, nil
}

func isText(content []byte) bool { return bytes.IndexByte(content, 0) < 0 && utf8.Valid(content) }

// addText adds at most maxBytes of a member's text to its preview.
func addText(file *api.PreviewFile, m loop.Member, maxBytes int) {
	file.Turns, file.Truncated = turnsOf(m, maxBytes)
	if file.Turns != nil {
		return
	}
	// The member is not a conversation. Convert only what is needed: one byte beyond the limit shows that there is more.
	file.Text, file.Truncated = clipText(string(m.Bytes[:min(len(m.Bytes), maxBytes+1)]), maxBytes)
}

// clipText returns at most maxBytes of a text, without splitting a character.
func clipText(text string, maxBytes int) (_ string, clipped bool) {
	if len(text) <= maxBytes {
		return text, false
	}
	return strings.ToValidUTF8(text[:maxBytes], ""), true
}

// countObjects counts objects by class, the most frequent first.
func countObjects(objects []annotation.Object) (out []api.ObjectCount) {
	counts := map[string]int{}
	for _, object := range objects {
		counts[object.Class]++
	}

	classes := lists.SortedKeys(counts)
	lists.SortByDescending(classes, func(class string) int { return counts[class] })
	for _, class := range lists.Head(classes, previewClasses) {
		out = append(out, api.ObjectCount{Class: class, Count: counts[class], Colour: hexColour(classColour(class))})
	}
	return out
}
