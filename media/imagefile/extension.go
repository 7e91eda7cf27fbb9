package imagefile

import "strings"

// Extensions are those of the formats that [Decode] reads. Browsers on Windows save JPEG files as jfif.
var Extensions = strings.Fields("png jpg jpeg jpe jfif webp tif tiff gif bmp")
