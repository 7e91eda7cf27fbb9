// Package annotation parses and validates the image annotations in a sample's files: bounding boxes, keypoints, masks
// and classes.
//
// # What it owns
//
// A file's name declares its kind: see [KindOf]. This package defines the format of each kind, as documented in
// docs/generators.md, and merges the annotations that a sample's files have for each object:
//
//	image.png        the image
//	boxes.json       [{"class": "bolt", "box": [12, 8, 40, 31.5]}, ...]
//	keypoints.json   [{"class": "hand", "points": {"thumb": [3, 4], "tip": null, "wrist": [5, 9, 1]}}, ...]
//	mask.png         0 is the background, N the N-th object of the files above
//	class.txt        the class of the whole image
//	depth.png        the depth of each pixel
//
// Coordinates refer to the image as viewers and training loaders show it, that is after its EXIF orientation.
// [ReadImported] also reads the COCO and YOLO labels of imported samples, and [StandardFiles] converts those.
// Without boxes or keypoints, a [MaskMeaning] turns the mask into objects (mask_objects.go); mask_plane.go decodes any
// mask, and removes smoothed edges.
// [Summarise] reduces the labels to a class and the number, size and contrast of the objects, and [Locate] to boxes.
//
// # Failures
//
// [Check] validates one file, and [Validator.Check] a whole sample, optionally with the [Geometry] of its objects. An
// invalid file causes a *loop.Error that names the file, the object and the expected format. A box or keypoint outside
// the image fails validation, but [Read] clips it, so that samples that no gate checked can be exported.
package annotation
