// Package fastpng decodes PNG files for the quality gates: faster than image/png, and with limits for untrusted files.
//
// # What it owns
//
// [Parse] checks a file's structure without decompressing it. [File.Decode] decodes non-interlaced grey, RGB and RGBA
// images of 8 or 16 bits itself, and passes every other file to image/png. Either way the result has the type
// and the pixels that image/png returns.
//
// # Failures
//
// Errors are worded to follow the file's name: "is truncated: ...". Parse rejects truncated files, too many pixels, and
// image data that is too short for the dimensions, before any memory is allocated for pixels. Decode never
// decompresses more than the dimensions call for, and uses at most [File.Memory] bytes. Ancillary chunks are never
// decompressed.
package fastpng
