// Package groundtruth reads the labels of a user's real data, so that a model's predictions can be compared with them.
//
// A [Set] comes from class folders ([OpenClasses]) or from annotated images ([OpenBoxes]), and finds an example by any
// unambiguous end of its path. [Set.AveragePrecision] evaluates detections as COCO does.
//
// # Failures
//
// A name that fits several examples is an error, and so is a folder with several sets of which none is for validation.
package groundtruth
