// Package media has no code. Its subpackages read, transform and compare the contents of samples.
//
// # Subpackages
//
//   - [hone/dataset/media/annotation]: image annotations in a sample's files: boxes, keypoints, masks and classes
//   - [hone/dataset/media/callfiles]: the files that a generator's call has written for all its samples
//   - [hone/dataset/media/camera]: the image transform that follows a generator
//   - [hone/dataset/media/camerafit]: fitting the camera to photographs
//   - [hone/dataset/media/chat]: conversations in a sample's files
//   - [hone/dataset/media/description]: the features by which images and their labels are compared
//   - [hone/dataset/media/imagefile]: decoding image files: formats, limits and EXIF orientation
//   - [hone/dataset/media/imagefile/fastjpeg]: fast decoding of common JPEG files
//   - [hone/dataset/media/imagefile/fastpng]: PNG decoding with limits
//   - [hone/dataset/media/mediafile]: telling clips, volumes and arrays from other files, and naming those that no gate checks
//   - [hone/dataset/media/mediareader]: checking and showing those files, through Python
//   - [hone/dataset/media/quality/artifacts]: scores of noise, checkerboard patterns, banding and repeated patches
//   - [hone/dataset/media/quality/fingerprint]: similarity hashes of images and text, and the index of duplicates
//   - [hone/dataset/media/quality/membership]: the statistics of the membership audit
//   - [hone/dataset/media/quality/neighbours]: nearest references, copy ratios, MMD and likeness of images
//   - [hone/dataset/media/quality/objects]: the likeness of generated objects to labelled real ones
package media
