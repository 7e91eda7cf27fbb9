package projectdraft

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image"
	"math"
	"slices"
	"strings"

	"hone/dataset/files/export"
	"hone/dataset/files/records"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// This file compares the samples of calls, to tell what a factor does to their labels and to their content.

// fields has a value of each sample, or of each object, by the name of a column or a property.
type fields map[string][]string

func (f fields) add(name string, value any) { f[name] = append(f[name], fmt.Sprint(value)) }

// mainFile returns a sample's image, or else the file that is most likely its content.
func mainFile(members []loop.Member) loop.Member {
	if main, isImage := annotation.MainImage(members); isImage {
		return main
	}
	isMain := func(m loop.Member) bool { return strings.HasPrefix(m.Ext, "file.") }
	if main, isFound := lists.First(members, isMain); isFound {
		return main
	}
	return slices.MaxFunc(members, func(a, b loop.Member) int { return len(a.Bytes) - len(b.Bytes) })
}

func isRow(members []loop.Member) bool { return mainFile(members).Ext == records.Member }

// labelsOf returns a sample's class or text, and the classes of its boxes.
func labelsOf(members []loop.Member) (labels []string) {
	for _, m := range members {
		switch {
		case m.Ext == "text.txt", annotation.KindOf(m.Ext) == annotation.Class:
			labels = append(labels, strings.TrimSpace(string(m.Bytes)))
		case annotation.KindOf(m.Ext) == annotation.Boxes:
			if picture, _ := annotation.Read(members); picture != nil { // the preview reports invalid labels
				for _, object := range picture.Objects {
					labels = append(labels, object.Class)
				}
			}
		}
	}
	return labels
}

// labelFields returns the labels of some samples or, if they are rows, all their columns.
func labelFields(samples [][]loop.Member) fields {
	found := fields{}
	for _, members := range samples {
		if !isRow(members) {
			found["label"] = append(found["label"], labelsOf(members)...)
			continue
		}
		row := export.Line(members)
		for column := range row {
			found.add(column, row.Text(column))
		}
	}
	return found
}

// usualLabels returns the labels that the user's own settings give. Any column with few values may be a row's label.
func usualLabels(samples [][]loop.Member) fields {
	found := labelFields(samples)
	for name, values := range found {
		areClassNames := !all(values, isNumber) && labelKind(values) == "class"
		hasFewValues := areClassNames || 3*len(lists.Set(values)) <= len(values)
		if len(values) == 0 || (isRow(samples[0]) && !hasFewValues) {
			delete(found, name)
		}
	}
	return found
}

// These say what is wrong with a factor.
const (
	changesNothing = "it does not change the samples"
	fixesLabels    = "it decides the label"
	altersLabels   = "it gives labels that your settings do not"
	removesLabels  = "it leaves no labelled object"
	hidesLabels    = "it gives different labels the same content"
)

// labelProblem says how a call's labels differ from the usual ones by more than chance, or returns "".
func (d *drafter) labelProblem(t *trial) string {
	// maxChance bounds the probability that all labels of a call agree by chance.
	const maxChance = 0.01
	found := labelFields(t.samples)
	baseline := labelFields(d.baseline.samples)

	for _, name := range lists.SortedKeys(d.usual) {
		labels := found[name]
		if len(labels) == 0 {
			return removesLabels
		}

		// A factor may fix the whole label or, as with the number on a plate, some of its characters.
		tests := []func(string) bool{func(label string) bool { return label == labels[0] }}
		for _, character := range labels[0] {
			tests = append(tests, func(label string) bool { return strings.ContainsRune(label, character) })
		}
		for _, holds := range tests {
			chance := math.Pow(share(d.usual[name], holds), float64(len(labels)))
			if len(labels) > 1 && chance < maxChance && all(labels, holds) && !all(baseline[name], holds) {
				return fixesLabels
			}
		}

		isUsual := lists.Set(d.usual[name])
		areAllKnown := 4*len(isUsual) <= len(d.usual[name])
		if areAllKnown && share(labels, func(label string) bool { return !isUsual[label] }) >= 1.0/3 {
			return altersLabels
		}
	}

	// Any other column of a row may be the target of a regression.
	for _, name := range lists.SortedKeys(found) {
		isFixed := len(found[name]) > 1 && !varies(found[name]) && varies(baseline[name])
		if isFixed && d.usual[name] == nil {
			return "it fixes the column " + name + ", which may be the label"
		}
	}

	if hasContradiction(t.samples) && !hasContradiction(d.baseline.samples) {
		return hidesLabels
	}
	return ""
}

func share(texts []string, holds func(string) bool) float64 {
	return float64(lists.Count(texts, holds)) / float64(len(texts))
}

// hasContradiction reports whether two samples have the same content and different labels.
func hasContradiction(samples [][]loop.Member) bool {
	labelled := lists.Set(lists.Map(samples, func(members []loop.Member) string {
		return fmt.Sprint(sha256.Sum256(mainFile(members).Bytes), labelsOf(members))
	}))
	return len(labelled) > len((&trial{samples: samples}).digests())
}

// switchesLabel reports whether all samples of each call have one label, and those of the two calls differ.
func switchesLabel(a, b *trial) bool {
	first := lists.Set(labelFields(a.samples)["label"])
	second := lists.SortedKeys(lists.Set(labelFields(b.samples)["label"]))
	return len(first) == 1 && len(second) == 1 && !first[second[0]]
}

// contentOf returns what a call's samples have apart from their labels, in sorted order.
func (d *drafter) contentOf(t *trial) fields {
	content := fields{}
	for name, values := range labelFields(lists.Filter(t.samples, isRow)) {
		if d.usual[name] == nil {
			content[name] = values
		}
	}
	for _, members := range t.samples {
		if file := mainFile(members).Bytes; !isRow(members) {
			content.add("digest", sha256.Sum256(file))
			content.add("size", len(file))
			brightness, roughness := measureImage(file)
			content.add("brightness", brightness)
			content.add("roughness", roughness)
		}
	}

	for _, values := range content {
		slices.Sort(values)
	}
	return content
}

// measureImage returns the sum of a grid of pixels, and a measure of their differences from their neighbours, which
// blur and noise change. Both are 0 for a file that is no image.
func measureImage(file []byte) (brightness, roughness float64) {
	const side = 64
	picture, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		return 0, 0
	}

	box := picture.Bounds()
	grey := func(x, y int) float64 {
		r, g, b, _ := picture.At(box.Min.X+x, box.Min.Y+y).RGBA()
		return float64(r + g + b)
	}
	for i := range side * side {
		x := i % side * (box.Dx() - 1) / side
		y := i / side * box.Dy() / side
		step := grey(x+1, y) - grey(x, y)
		brightness += grey(x, y)
		roughness += step * step
	}
	return brightness, math.Log1p(roughness)
}

// differs reports whether the content of a call differs from that of two equal calls more than theirs does.
func differs(changed, first, second fields) bool {
	for name, values := range first {
		repeats := slices.Equal(values, second[name])
		if (repeats && !slices.Equal(values, changed[name])) || isShifted(changed[name], values, second[name]) {
			return true
		}
	}
	return false
}

// isShifted compares the means of numbers. A generator may draw something once for a whole call, so the shift must
// exceed both the standard error and the difference between the equal calls.
func isShifted(changed, first, second []string) bool {
	const minErrors = 5
	if min(len(changed), len(first), len(second)) < smallCount || !all(slices.Concat(changed, first, second), isNumber) {
		return false
	}

	mean, meanError := meanOf(changed)
	firstMean, firstError := meanOf(first)
	secondMean, _ := meanOf(second)
	noise := max(math.Hypot(meanError, firstError), math.Abs(firstMean-secondMean))
	return math.Abs(mean-firstMean) > minErrors*noise
}

func meanOf(texts []string) (mean, standardError float64) {
	numbers := lists.Map(texts, numberOf)
	n := float64(len(numbers))
	mean = lists.Sum(numbers) / n
	squares := lists.SumOf(numbers, func(x float64) float64 { return (x - mean) * (x - mean) })
	return mean, math.Sqrt(squares / (n - 1) / n)
}
