package export

import (
	"fmt"
	"image"
	"maps"
	"os"
	"path/filepath"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/imagefile"
)

// maskValues returns the distinct pixels in some of the masks of the format files, as a trainer would read them.
func (f *Folder) maskValues(keys []string) []string {
	const inspected = 30
	values := map[string]bool{}
	for i := 0; i < len(keys); i += 1 + len(keys)/inspected {
		content, _ := os.ReadFile(filepath.Join(f.Dir, "masks", keys[i]+".png")) // there may be none
		if mask, err := imagefile.Decode(content, imagefile.MaxPhotographPixels); err == nil {
			maps.Copy(values, pixelValues(mask))
		}
	}
	return lists.SortedKeys(values)
}

// pixelValues describes the pixels on a grid: by their index or grey value, or else by their colour.
func pixelValues(mask image.Image) map[string]bool {
	const gridSide = 128
	size := mask.Bounds().Size()
	values := map[string]bool{}
	for y := 0; y < size.Y; y += 1 + size.Y/gridSide {
		for x := 0; x < size.X; x += 1 + size.X/gridSide {
			switch mask := mask.(type) {
			case *image.Paletted:
				values[fmt.Sprint(mask.ColorIndexAt(x, y))] = true
			case *image.Gray:
				values[fmt.Sprint(mask.GrayAt(x, y).Y)] = true
			case *image.Gray16:
				values[fmt.Sprint(mask.Gray16At(x, y).Y)] = true
			default:
				r, g, b, _ := mask.At(x, y).RGBA()
				values[fmt.Sprintf("#%02x%02x%02x", r>>8, g>>8, b>>8)] = true
			}
		}
	}
	return values
}

// warnOfMasks warns if the real masks seem to have another encoding than the samples', such as 255 in place of 1.
func (f *Folder) warnOfMasks(keys []string) {
	generated := f.maskValues(lists.Filter(keys, func(key string) bool { return !f.IsReal(key) }))
	unknown := missingFrom(generated, f.maskValues(lists.Filter(keys, f.IsReal)))
	if len(generated) > 0 && len(unknown) > 0 {
		f.Warn(fmt.Sprintf("The masks in %s have the values %s, but those of the samples have %s. "+
			"Hone copies masks unchanged, so give both the same encoding.",
			f.Mixing.Dir, humanize.List(humanize.Abbreviate(unknown, 6)), humanize.List(humanize.Abbreviate(generated, 6))))
	}
}
