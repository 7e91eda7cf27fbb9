// Package media has no code. Its subpackages read, transform and compare the contents of samples.
//
// # Subpackages
//
//   - [hone/media/annotation]: image annotations in a sample's files: boxes, keypoints, masks and classes
//   - [hone/media/callfiles]: the files that a generator's call has written for all its samples
//   - [hone/media/camera]: the image transform that follows a generator
//   - [hone/media/camerafit]: fitting the camera to photographs
//   - [hone/media/chat]: conversations in a sample's files
//   - [hone/media/description]: the features by which images and their labels are compared
//   - [hone/media/imagefile]: decoding image files: formats, limits and EXIF orientation
//   - [hone/media/imagefile/fastjpeg]: fast decoding of common JPEG files
//   - [hone/media/imagefile/fastpng]: PNG decoding with limits
//   - [hone/media/mediafile]: telling clips, volumes and arrays from other files, and naming those that no gate checks
//   - [hone/media/mediareader]: checking and showing those files, through Python
//   - [hone/media/quality/artifacts]: scores of noise, checkerboard patterns, banding and repeated patches
//   - [hone/media/quality/fingerprint]: similarity hashes of images and text, and the index of duplicates
//   - [hone/media/quality/membership]: the statistics of the membership audit
//   - [hone/media/quality/neighbours]: nearest references, copy ratios, MMD and likeness of images
//   - [hone/media/quality/objects]: the likeness of generated objects to labelled real ones
package media
