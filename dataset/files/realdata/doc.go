// Package realdata reads a folder of a user's real data. The keys validation, labels and ground_truth and the command
// hone import all use it, so that they see the same images and labels. Package folder parses the formats.
//
//   - set.go: [Open], which selects the images
//   - files.go: the files in the folder, and the labels beside it
//   - splits.go: the choice of a split
//   - layouts.go: the splits of a dataset, by data.yaml, lists of images, a column, or the names of folders and files
//   - objects.go: [Set.ReadObjects]
//   - classes.go: [Set.ReadClasses]
//   - rows.go: [Set.ReadRows]
//   - class_dirs.go: the folders that are classes, whatever else their names may mean
//   - companions.go: [Set.Companions], such as transcriptions
//   - masks.go: [Set.ReadMasks]
//   - mask_content.go: [SuspectMasks], the images that look like masks
//   - report.go: what was read, and what was left out
//
// # Failures
//
// Every file is either used, or left out with a reason ([Set.LeftOut]). If a folder can be read in two ways, the error
// names both and matches [folder.ErrConflict]. A folder without labels is no error here: its set has no format.
package realdata
