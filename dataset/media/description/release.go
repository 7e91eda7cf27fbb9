package description

import (
	"cmp"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/stat"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/release"
	"hone/loop/statistics"
)

const (
	// thumbnailCells is the most cells per side of a thumbnail, and sampledPixels the most pixels per side that are read.
	thumbnailCells = 32
	sampledPixels  = 128
	// maxLabelFields bounds the compared fields of a sample, and maxLabelElements those of one list.
	maxLabelFields   = 256
	maxLabelElements = 16
)

// bookkeeping matches the keys of a label file that describe the generator or the call, and not the sample.
var bookkeeping = regexp.MustCompile(`(?i)version|timestamp|created|elapsed|seconds`)

// ForRelease describes a sample for the comparison of two versions of its generator. Its labels are the files of the
// standard kinds, and those whose names begin with "label". A file that cannot be read adds nothing.
func ForRelease(members []loop.Member) release.Sample {
	x := release.Sample{Labels: map[string]any{}}
	for _, m := range members {
		kind := annotation.KindOf(m.Ext)
		switch {
		case kind == annotation.Mask:
			addMask(x.Labels, m)
		case kind == annotation.Image || kind == annotation.Depth:
		case kind != "" || strings.HasPrefix(m.Ext, "label"):
			addFields(x.Labels, m.Ext, parseLabel(m.Bytes))
		}
	}

	if main, hasImage := annotation.MainImage(members); hasImage {
		if img, err := imagefile.Decode(main.Bytes, loop.MaxPixels); err == nil {
			x.Thumbnail, x.Traits = measurePixels(img)
		}
	}
	return x
}

// parseLabel returns a file's JSON value, or else the list of its words and numbers.
func parseLabel(content []byte) (value any) {
	if json.Unmarshal(content, &value) == nil {
		return value
	}
	return lists.Map(strings.Fields(string(content)), func(word string) any {
		if number, err := strconv.ParseFloat(word, 64); err == nil && statistics.Finite(number) {
			return number
		}
		return word
	})
}

// addFields adds the leaves of a JSON value, under their paths.
func addFields(fields map[string]any, path string, value any) {
	if len(fields) >= maxLabelFields {
		return
	}

	switch value := value.(type) {
	case map[string]any:
		for _, key := range lists.SortedKeys(value) {
			if !bookkeeping.MatchString(key) {
				addFields(fields, path+"/"+key, value[key])
			}
		}
	case []any:
		isObject := func(element any) bool {
			_, ok := element.(map[string]any)
			return ok
		}
		if slices.ContainsFunc(value, isObject) { // the order of objects has no meaning
			lists.SortBy(value, func(element any) string { return fmt.Sprint(element) })
		}
		for i, element := range lists.Head(value, maxLabelElements) {
			addFields(fields, fmt.Sprint(path, "/", i), element)
		}
	case float64:
		fields[path] = value
	default:
		fields[path] = fmt.Sprint(value)
	}
}

// addMask adds the area and the centre of each value of a mask.
func addMask(fields map[string]any, file loop.Member) {
	plane, err := annotation.DecodePlane(file)
	if err != nil {
		return
	}

	sums := map[annotation.MaskValue][3]float64{}
	for y := range plane.Size.Y {
		for x := range plane.Size.X {
			if value := plane.At(x, y); value != 0 {
				sum := sums[value]
				sums[value] = [3]float64{sum[0] + 1, sum[1] + float64(x), sum[2] + float64(y)}
			}
		}
	}
	for _, value := range lists.SortedKeys(sums) {
		sum := sums[value]
		addFields(fields, fmt.Sprint(file.Ext, "/", value), map[string]any{"area": sum[0], "x": sum[1] / sum[0], "y": sum[2] / sum[0]})
	}
}

// measurePixels returns [release.Sample].Thumbnail and Traits.
func measurePixels(img image.Image) (thumbnail []float64, traits map[string]float64) {
	bounds := img.Bounds()
	size := image.Pt(min(bounds.Dx(), sampledPixels), min(bounds.Dy(), sampledPixels))
	cells := image.Pt(min(size.X, thumbnailCells), min(size.Y, thumbnailCells))
	white := float64(cmp.Or(imagefile.WhiteOf(img), math.MaxUint16))
	colourAt := func(x, y int) (colour [3]float64, brightness float64) {
		r, g, b, _ := img.At(min(x, bounds.Max.X-1), min(y, bounds.Max.Y-1)).RGBA()
		colour = [3]float64{float64(r) / white, float64(g) / white, float64(b) / white}
		return colour, lists.Sum(colour[:]) / 3
	}

	thumbnail = make([]float64, cells.X*cells.Y)
	counts := make([]float64, len(thumbnail))
	traits = map[string]float64{}
	n := float64(size.X * size.Y)
	var across, down []float64
	for row := range size.Y {
		for column := range size.X {
			x := bounds.Min.X + column*bounds.Dx()/size.X
			y := bounds.Min.Y + row*bounds.Dy()/size.Y
			colour, brightness := colourAt(x, y)
			_, right := colourAt(x+1, y)
			_, below := colourAt(x, y+1)
			across = append(across, right-brightness)
			down = append(down, below-brightness)

			cell := row*cells.Y/size.Y*cells.X + column*cells.X/size.X
			counts[cell]++
			thumbnail[cell] += (brightness - thumbnail[cell]) / counts[cell]

			traits["average brightness"] += brightness / n
			traits["red channel"] += colour[0] / n
			traits["green channel"] += colour[1] / n
			traits["blue channel"] += colour[2] / n
			traits["balance of left and right"] += brightness * float64(2*column+1-size.X) / float64(size.X) / n
			traits["balance of top and bottom"] += brightness * float64(2*row+1-size.Y) / float64(size.Y) / n
		}
	}

	traits["contrast"] = stat.PopStdDev(thumbnail, nil)
	traits["texture"] = roughness(across) + roughness(down)
	traits["direction of texture"] = roughness(across) - roughness(down)
	return thumbnail, traits
}

// roughness returns the mean size of some gradients. It ignores smooth shading, which is their median, and edges, which
// are the largest third.
func roughness(gradients []float64) float64 {
	slices.Sort(gradients)
	shading := gradients[len(gradients)/2]
	sizes := lists.Map(gradients, func(x float64) float64 { return math.Abs(x - shading) })
	slices.Sort(sizes)
	return stat.Mean(sizes[:1+len(sizes)*2/3], nil)
}
