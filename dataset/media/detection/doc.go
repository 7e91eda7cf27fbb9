// Package detection scores a detector's boxes, image by image. It does no I/O.
//
//   - match.go: which detection has found which object, by the protocol of COCO (Lin et al. 2014)
//   - precision.go: the average precision (AP), which agrees with pycocotools
//   - bootstrap.go: the interval of a mean AP, and the paired test of two detectors
//   - vanished.go: the classes that a detector has lost, which needs no labels
//   - drafts.go: the boxes that people get to correct; answers.go: the objects in their answers
//   - layout.go: boxes whose numbers mean something else than their file states
package detection
