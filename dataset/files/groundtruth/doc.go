// Package groundtruth compares a model's predictions with the labels that package realdata reads.
//
// A [Set] comes from class folders ([OpenClasses]) or from annotated images ([OpenBoxes]), and its [Index] finds an example
// by any unambiguous end of its path. [Set.AveragePrecision] evaluates detections as COCO does.
// [Set.CompareMasks] scores masks against a set from [OpenMasks], and [Set.Distance] keypoints against one from [OpenPoints].
//
// # Failures
//
// A name that fits several examples is an error.
package groundtruth
