package camerafit

import (
	"image"
	"math"
	"slices"

	"golang.org/x/image/draw"
	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
)

// This file measures what a camera leaves in any scene. Noise is present even in an image's smoothest areas, blur even
// at its sharpest edges, and a gain changes its highlights like the rest.

const (
	// blockSide is the side of the squares among which the smoothest areas and the strongest edges are sought.
	blockSide = 16
	// An edge's height is measured edgeReach pixels to either side, and averaged along edgeLength pixels.
	edgeReach  = 8
	edgeLength = 4
	// darkLevel is added to values before their logarithm is taken, because noise dominates below it.
	darkLevel = 0.02
)

// traces has one image's measurements. White is 1, and NaN means unknown.
type traces struct {
	// noise is the standard deviation in the smoothest areas, and edgeWidth that of a Gaussian, in pixels, whose slope
	// is that of the sharpest strong edges.
	noise, edgeWidth float64
	// chroma is the difference between the channels of the most colourful pixels, relative to the highlights.
	chroma float64
	// highlights and average are the mean colours of the brightest pixels, and of all.
	highlights, average colour
}

// colour has red, green and blue.
type colour [3]float64

func (c colour) luma() float64 { return 0.299*c[0] + 0.587*c[1] + 0.114*c[2] }

// These are the logarithms of the gains that the parameters exposure, warmth and tint apply.
func (c colour) exposure() float64 { return (c.log(0) + c.log(2)) / 2 }
func (c colour) warmth() float64   { return (c.log(0) - c.log(2)) / 2 }
func (c colour) tint() float64     { return c.log(1) - c.exposure() }

func (c colour) log(channel int) float64 { return math.Log(c[channel] + darkLevel) }

// luminance is an image's brightness, row by row.
type luminance struct {
	size   image.Point
	values []float64
}

// measureTraces measures an image, as if it had as many pixels as the renders. With inTiles, it measures only a mosaic
// of a large image.
func measureTraces(img image.Image, renderSize image.Point, inTiles bool) traces {
	size := img.Bounds().Size()
	scale := math.Sqrt(float64(renderSize.X*renderSize.Y) / float64(size.X*size.Y))
	size = image.Pt(max(1, int(math.Round(scale*float64(size.X)))), max(1, int(math.Round(scale*float64(size.Y)))))

	var pixels image.Image
	spacing := blockSide
	if inTiles && size.X*size.Y > mosaicSide*mosaicSide && min(size.X, size.Y) >= tileSide {
		pixels = mosaic(img, scale)
		size = pixels.Bounds().Size()
		spacing = tileSide
	} else {
		pixels = scaled(img, img.Bounds(), size)
	}

	plane := luminance{size: size, values: make([]float64, size.X*size.Y)}
	for i := range plane.values {
		plane.values[i] = colourAt(pixels, i).luma()
	}

	// A few thousand pixels suffice for the colours.
	var colours []colour
	for i := 0; i < len(plane.values); i += len(plane.values)/8192 | 1 {
		colours = append(colours, colourAt(pixels, i))
	}

	lists.SortByDescending(colours, colour.luma)
	highlights := meanColour(colours[:1+len(colours)/50])
	chromas := lists.Map(colours, func(c colour) float64 { return slices.Max(c[:]) - slices.Min(c[:]) })
	blocks := plane.blocks(spacing)
	return traces{
		noise:      quantile(lists.Map(blocks, plane.noiseIn), 0.05),
		edgeWidth:  plane.edgeWidth(blocks),
		chroma:     quantile(chromas, 0.995) / (highlights.luma() + darkLevel),
		highlights: highlights,
		average:    meanColour(colours),
	}
}

// A tile is a block with its margin. A mosaic has tilesPerSide squared of them.
const (
	tileSide     = blockSide + 2*edgeReach
	tilesPerSide = 16
	mosaicSide   = tilesPerSide * tileSide
)

// mosaic joins evenly spaced tiles of an image, each enlarged by scale.
func mosaic(img image.Image, scale float64) image.Image {
	out := newLike(img, image.Pt(mosaicSide, mosaicSide))
	bounds := img.Bounds()
	sourceSide := max(1, int(math.Round(tileSide/scale)))
	room := bounds.Size().Sub(image.Pt(sourceSide, sourceSide))
	scaler := draw.BiLinear.NewScaler(tileSide, tileSide, sourceSide, sourceSide)

	for i := range tilesPerSide * tilesPerSide {
		place := image.Pt(i%tilesPerSide, i/tilesPerSide)
		corner := bounds.Min.Add(image.Pt(place.X*room.X, place.Y*room.Y).Div(tilesPerSide - 1))
		tile := image.Rect(0, 0, tileSide, tileSide).Add(place.Mul(tileSide))
		if sourceSide == tileSide {
			draw.Draw(out, tile, img, corner, draw.Src)
		} else {
			scaler.Scale(out, tile, img, image.Rect(0, 0, sourceSide, sourceSide).Add(corner), draw.Src, nil)
		}
	}
	return out
}

// colourAt returns the pixel with an index, row by row, of an image from newLike.
func colourAt(img image.Image, i int) colour {
	if grey, ok := img.(*image.Gray); ok {
		value := unitLevels[grey.Pix[i]]
		return colour{value, value, value}
	}
	pixel := img.(*image.RGBA).Pix[4*i:]
	return colour{unitLevels[pixel[0]], unitLevels[pixel[1]], unitLevels[pixel[2]]}
}

// unitLevels maps 8-bit values to the range from 0 to 1.
var unitLevels = lists.Tabulate(256, func(level int) float64 { return float64(level) / 0xff })

func meanColour(colours []colour) (mean colour) {
	for channel := range mean {
		mean[channel] = lists.SumOf(colours, func(c colour) float64 { return c[channel] }) / float64(len(colours))
	}
	return mean
}

// quantile returns a quantile of the known values, or NaN if there are none.
func quantile(values []float64, share float64) float64 {
	known := lists.Filter(values, func(v float64) bool { return !math.IsNaN(v) })
	if len(known) == 0 {
		return math.NaN()
	}
	slices.Sort(known)
	return stat.Quantile(share, stat.Empirical, known, nil)
}

// blocks returns the index of each block's first pixel. They keep a margin of edgeReach.
func (l *luminance) blocks(spacing int) (corners []int) {
	for y := edgeReach; y+blockSide+edgeReach <= l.size.Y; y += spacing {
		for x := edgeReach; x+blockSide+edgeReach <= l.size.X; x += spacing {
			corners = append(corners, y*l.size.X+x)
		}
	}
	return corners
}

// noiseIn estimates a block's noise from the median of its diagonal Haar coefficients (Donoho and Johnstone 1994), which
// edges and gradients hardly affect. It returns NaN for a block that is clipped to black or white.
func (l *luminance) noiseIn(corner int) float64 {
	const medianOfNormal = 0.6745 // of the absolute value
	width := l.size.X

	var details, levels []float64
	for y := 0; y < blockSide; y += 2 {
		for x := 0; x < blockSide; x += 2 {
			v := l.values[corner+y*width+x:]
			details = append(details, math.Abs(v[0]-v[1]-v[width]+v[width+1])/2)
			levels = append(levels, v[0])
		}
	}
	if level := quantile(levels, 0.5); level < darkLevel || level > 1-darkLevel {
		return math.NaN()
	}
	return quantile(details, 0.5) / medianOfNormal
}

// edge has the difference between the two sides of an edge, and that between the two pixels at its centre.
type edge struct{ height, slope float64 }

// edgeWidth returns the width of the strongest edges. Summing their signed slopes cancels the noise.
func (l *luminance) edgeWidth(blocks []int) float64 {
	const strongShare, minHeight = 0.05, 0.04

	var edges []edge
	for _, corner := range blocks {
		edges = append(edges, l.strongestEdge(corner, 1, l.size.X), l.strongestEdge(corner, l.size.X, 1))
	}
	lists.SortByDescending(edges, func(e edge) float64 { return e.height })
	edges = lists.Head(edges, 1+int(strongShare*float64(len(edges))))
	edges = lists.Filter(edges, func(e edge) bool { return e.height > minHeight })

	height := lists.SumOf(edges, func(e edge) float64 { return e.height })
	slope := lists.SumOf(edges, func(e edge) float64 { return e.slope })
	if slope <= 0 {
		return math.NaN()
	}
	return height / slope / math.Sqrt(2*math.Pi)
}

// strongestEdge finds the place in a block where the pixels before it differ most from those after it. across and along
// are the distances between neighbours in l.values.
func (l *luminance) strongestEdge(corner, across, along int) (strongest edge) {
	best := 0.0
	for line := 0; line < blockSide; line += edgeLength {
		var profile [blockSide + 2*edgeReach]float64
		for i := range profile {
			for k := range edgeLength {
				profile[i] += l.values[corner+(line+k)*along+(i-edgeReach)*across] / edgeLength
			}
		}

		var contrasts [blockSide + 1]float64
		for i := range contrasts {
			contrasts[i] = math.Abs(lists.Sum(profile[i+edgeReach:][:edgeReach]) - lists.Sum(profile[i:][:edgeReach]))
		}

		// At the block's border, the contrast may still be rising towards an edge in the next block.
		for i := 1; i < blockSide; i++ {
			if contrasts[i] > best && contrasts[i] >= max(contrasts[i-1], contrasts[i+1]) {
				best = contrasts[i]
				height := profile[i+2*edgeReach-1] - profile[i]
				slope := profile[i+edgeReach] - profile[i+edgeReach-1]
				strongest = edge{math.Abs(height), slope * math.Copysign(1, height)}
			}
		}
	}
	return strongest
}
