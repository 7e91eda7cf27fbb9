package imagefile

import (
	"slices"
	"strings"
)

// Extensions are those of the formats that [Decode] reads. Browsers on Windows save JPEG files as jfif.
var Extensions = strings.Fields("png jpg jpeg jpe jfif webp tif tiff gif bmp")

// HasExtension reports whether a file is named like an image, in any case. The name may also be a bare extension, as
// that of an imported sample's member is.
func HasExtension(name string) bool { return slices.Contains(Extensions, extensionOf(name)) }

func extensionOf(name string) string {
	return strings.ToLower(name[strings.LastIndexByte(name, '.')+1:])
}
