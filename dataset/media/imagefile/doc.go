// Package imagefile reads PNG, JPEG, WebP, TIFF, GIF and BMP files for gates, annotations, thumbnails, assets and
// exports.
//
// # What it owns
//
// [Open] recognises a file by its content, whatever its name, and reads its size and EXIF orientation without
// decompressing it. [Decode] returns its image, or the first of several, and [Upright] turns that as a viewer
// would. PNG files are decoded by package fastpng, and common JPEG files by package fastjpeg. Colour profiles are
// ignored. [StripJPEG] removes metadata, and [Reduce] makes a photograph's smaller copy. [Damage] finds a truncated
// file cheaply, and [Verify] also a corrupt one. A [ColourRow] converts the rows of a decoded JPEG quickly.
//
// Sensors often fill only the low 10, 12 or 14 bits of a 16-bit file. [WhiteLevel] infers that depth for a set of
// images, and [Stretch] scales them to the full range.
//
// # Failures
//
// Files are untrusted: Open applies a limit on pixels before any are allocated. Errors are worded to follow the file's
// name: "is truncated". [ErrVariant] marks a file that may well be valid, but that the decoders do not support.
package imagefile
