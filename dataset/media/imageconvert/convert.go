package imageconvert

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"path"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/loop"
)

// Convert turns an image upright, and gives it the type of an extension, if that is PNG's or JPEG's. A script that reads
// only *.png, or ignores the EXIF orientation, would otherwise skip or mislabel the image without notice. A converted
// image records its [imagefile.Origin].
func Convert(file loop.Member, extension string) (loop.Member, error) {
	name := "image" + extension
	own := path.Ext(file.Ext)
	hasType := own == extension || (isJPEG(own) && isJPEG(extension))
	if hasType && imagefile.Orientation(file.Bytes) == 1 {
		return loop.Member{Ext: name, Bytes: file.Bytes}, nil
	}
	if !isJPEG(extension) && extension != ".png" {
		return file, nil
	}

	decoded, err := imagefile.Decode(file.Bytes, imagefile.MaxPhotographPixels)
	if err != nil {
		return file, err
	}
	encoded, err := encode(decoded, imagefile.Upright(decoded, file.Bytes), extension)
	if err != nil {
		return file, err
	}
	return loop.Member{Ext: name, Bytes: imagefile.DerivedFrom(file.Bytes, encoded)}, nil
}

func encode(decoded, upright image.Image, extension string) ([]byte, error) {
	if !isJPEG(extension) {
		return imagefile.EncodePNG(withDepthOf(decoded, upright))
	}
	var out bytes.Buffer
	err := jpeg.Encode(&out, upright, &jpeg.Options{Quality: 95})
	return out.Bytes(), err
}

func isJPEG(extension string) bool {
	return slices.Contains([]string{".jpg", ".jpeg", ".jpe", ".jfif"}, extension)
}

// withDepthOf keeps the PNG encoder from writing 16 bits for an original of 8, as it does for a JPEG's colours.
func withDepthOf(original, img image.Image) image.Image {
	var out draw.Image
	switch original.ColorModel() {
	case color.Gray16Model, color.RGBA64Model, color.NRGBA64Model:
		return img
	case color.GrayModel:
		out = image.NewGray(img.Bounds())
	default:
		out = image.NewRGBA(img.Bounds())
	}
	draw.Draw(out, out.Bounds(), img, img.Bounds().Min, draw.Src)
	return out
}
