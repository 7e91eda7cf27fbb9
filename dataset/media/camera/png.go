package camera

import (
	"image/color"
	"slices"

	"hone/dataset/media/imagefile/pngwrite"
)

// png encodes the raster in its own type. Package image/png would turn grey with alpha into colour, and drop the alpha
// channel of an opaque image.
func (r *raster) png() []byte {
	layout := pngwrite.Layout{
		Size:       r.size,
		Depth:      byte(r.depth),
		ColourType: []byte{0, pngAlpha, pngColour, pngColour | pngAlpha}[r.channels-1],
	}

	if r.palette != nil {
		layout.ColourType = pngColour | pngPalette
		var alphas []byte
		for _, entry := range r.palette {
			c := color.NRGBAModel.Convert(entry).(color.NRGBA)
			layout.Palette = append(layout.Palette, c.R, c.G, c.B)
			alphas = append(alphas, c.A)
		}
		if slices.Min(alphas) < 0xff {
			layout.Alphas = alphas
		}
	}
	return pngwrite.File(layout, r.filteredRows())
}

// filteredRows returns each row as its difference from the row above.
func (r *raster) filteredRows() []byte {
	rowValues := r.size.X * r.channels
	rowSize := 1 + (rowValues*r.depth+7)/8
	above := make([]uint16, rowValues)
	rows := make([]byte, rowSize*r.size.Y)
	for y := range r.size.Y {
		filtered := rows[y*rowSize:][:rowSize]
		filtered[0] = pngwrite.FilterUp
		subtractRow(filtered[1:], r.row(y), above, r.depth)
		above = r.row(y)
	}
	return rows
}

// subtractRow packs two rows of a bit depth into bytes, the most significant bit first, and subtracts those bytes.
func subtractRow(out []byte, row, above []uint16, depth int) {
	above = above[:len(row)]
	switch depth {
	case 8:
		out = out[:len(row)]
		for i, value := range row {
			out[i] = byte(value - above[i])
		}
	case 16:
		for i, value := range row {
			out[2*i] = byte(value>>8 - above[i]>>8)
			out[2*i+1] = byte(value - above[i])
		}
	default:
		clear(out)
		for i, value := range row {
			out[i*depth/8] += byte(value-above[i]) << (8 - depth - i*depth%8)
		}
	}
}
