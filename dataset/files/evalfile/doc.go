// Package evalfile turns a file with a model's results into outcomes. It is the one reader of `hone run` and
// `hone outcomes push`.
//
// [Read] takes the first of these that fits:
//
//	the file has                     read by          outcomes
//	lines that match a pattern       package summary  counted examples, metrics of classes and of the set
//	a tracker's scalars              trackers.go      metrics of classes and of the set
//	a folder of masks                masks.go         the Dice and IoU of each image
//	keypoints                        points.go        the distance in each image
//	boxes, also as COCO's results    detections.go    the AP of each class
//	a result in each row             examples.go      an example for each row, or as many as the row counts
//	a report, matrix, table or log   package summary  as for a pattern
//	any other table                  examples.go      an example for each row
//
// Before that, selection.go may select rows, and join the logs of several tasks, and inspect.go may convert scores.
// ranks.go turns a classifier's table into the columns file and prediction. Package predictions reads such tables and all
// boxes, as it does for a night.
// Predictions get their labels in labels.go and truth_table.go, and omissions.go adds a failure for each example
// of the ground truth that the file omits.
//
// Package aggregate has the names of the outcomes that identify no example.
//
// # Failures
//
// A guess that can change a figure is an error. An error names the file, the cause and a remedy, as a flag or as a key
// of hone.yaml. The package posts nothing, and writes only to and beside [Options].Output.
package evalfile
