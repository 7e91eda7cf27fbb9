package report

import (
	"fmt"
	"image"
	"image/color"
	"math"
	"slices"
	"strings"

	"golang.org/x/image/draw"

	"hone/dataset/media/annotation"
	"hone/loop"
)

// readLabels reads a sample's annotations, including the COCO and YOLO labels of an imported one. If those cannot be
// read, it falls back to Hone's own format, because a text file beside an image need not be a label.
func readLabels(members []loop.Member) (*annotation.Picture, error) {
	if p, err := annotation.ReadImported(members); err == nil {
		return p, nil
	}
	return annotation.Read(members)
}

// canDraw reports whether labels, which may be nil, locate objects in an image. name is that of the image's member.
func canDraw(labels *annotation.Picture, img image.Image, name string) bool {
	if labels == nil || len(labels.Objects) == 0 {
		return false
	}

	isSameImage := strings.TrimPrefix(labels.Name, "image.") == strings.TrimPrefix(name, "image.")
	// If one is landscape and the other portrait, these are COCO labels that ignore the image's orientation.
	isTurned := (img.Bounds().Dx()-img.Bounds().Dy())*(labels.Width-labels.Height) < 0
	return isSameImage && !isTurned
}

// annotated draws a sample's annotations over its possibly downscaled image: masks as tints, boxes as outlines and
// keypoints as dots. If there is nothing to draw, it returns the image unchanged. name is that of the image's member.
// missed lists the objects that a model missed, as in [Drawing]: those are then red, and all others white.
func annotated(img image.Image, name string, members []loop.Member, missed string) image.Image {
	labels, err := readLabels(members)
	if err != nil || !canDraw(labels, img, name) {
		return img // hone generator check reports invalid annotations
	}

	bounds := img.Bounds()
	out := image.NewRGBA(image.Rect(0, 0, bounds.Dx(), bounds.Dy()))
	draw.Draw(out, out.Bounds(), img, bounds.Min, draw.Src)

	scale := float64(bounds.Dx()) / float64(labels.Width)
	scaled := func(x float64) int { return int(math.Round(x * scale)) }
	isMissed := findMissed(labels.Objects, missed)
	nameMaskValues(labels)
	for i := range labels.Objects {
		object := &labels.Objects[i]
		colour := classColour(object.Class)
		if isMissed[i] {
			colour = missedColour
		} else if len(isMissed) > 0 {
			colour = foundColour
		}

		b := object.Box
		box := image.Rect(scaled(b.X), scaled(b.Y), scaled(b.X+b.Width), scaled(b.Y+b.Height))
		tint(out, object.Runs, labels.Height, scale, colour)
		if slices.Contains(labels.Kinds, annotation.Boxes) {
			drawOutline(out, box, colour)
		}
		if isMissed[i] && object.HasArea() { // thickness marks it without relying on colour
			for ring := range 2 + bounds.Dx()/200 { // two pixels, and one more for each 200 of the image's width
				drawOutline(out, box.Inset(-ring), colour)
			}
		}
		for _, point := range object.Points {
			if point != nil {
				dot := image.Rect(-1, -1, 2, 2).Add(image.Pt(scaled(point.X), scaled(point.Y)))
				draw.Draw(out, dot, image.NewUniform(colour), image.Point{}, draw.Src)
			}
		}
	}

	return out
}

var (
	missedColour = color.RGBA{R: 255, G: 32, B: 32, A: 255}
	foundColour  = color.RGBA{R: 255, G: 255, B: 255, A: 255}
)

// findMissed returns the positions of the objects in a comma-separated list of CLASS:N, where N is the position. It
// returns nil if any is not found: the model was then evaluated on other annotations, and the wrong objects would be
// marked.
func findMissed(objects []annotation.Object, missed string) map[int]bool {
	found := map[int]bool{}
	// Each object that is found is removed from the list, so that only a comma remains if all are.
	rest := "," + missed + ","
	for i := range objects {
		if before, after, ok := strings.Cut(rest, fmt.Sprintf(",%s:%d,", objects[i].Class, i)); ok {
			found[i] = true
			rest = before + "," + after
		}
	}

	if rest != "," {
		return nil
	}
	return found
}

// tint blends a colour at 50% opacity over a mask. The runs number the pixels of the original image column by column,
// and height is that image's. out is that image scaled by scale, so several pixels may fall on one, which is tinted
// once.
func tint(out *image.RGBA, runs []annotation.Run, height int, scale float64, colour color.RGBA) {
	overlay := image.NewUniform(maskColour(colour))
	isTinted := make([]bool, out.Rect.Dx()*out.Rect.Dy())
	for _, r := range runs {
		for i := r.From; i < r.From+r.Length; i++ {
			p := image.Pt(int(float64(i/height)*scale), int(float64(i%height)*scale))
			if !p.In(out.Rect) || isTinted[p.Y*out.Rect.Dx()+p.X] {
				continue
			}
			isTinted[p.Y*out.Rect.Dx()+p.X] = true
			draw.Draw(out, image.Rectangle{Min: p, Max: p.Add(image.Pt(1, 1))}, overlay, image.Point{}, draw.Over)
		}
	}
}

// drawOutline draws a rectangle's outline, one pixel wide.
func drawOutline(out *image.RGBA, r image.Rectangle, colour color.RGBA) {
	// Clip to the right and bottom edges, and widen an empty rectangle to one pixel.
	r.Max.X = max(r.Min.X+1, min(r.Max.X, out.Rect.Max.X))
	r.Max.Y = min(max(r.Max.Y, r.Min.Y+1), out.Rect.Max.Y)

	// The top, bottom, left and right edges.
	for _, edge := range []image.Rectangle{
		{r.Min, image.Pt(r.Max.X, r.Min.Y+1)}, {image.Pt(r.Min.X, r.Max.Y-1), r.Max},
		{r.Min, image.Pt(r.Min.X+1, r.Max.Y)}, {image.Pt(r.Max.X-1, r.Min.Y), r.Max},
	} {
		draw.Draw(out, edge, image.NewUniform(colour), image.Point{}, draw.Src)
	}
}
