// Package labelstudio has Label Studio's formats, which hone label reads and writes as files, and the connection through
// which hone night uses one of its projects. docs/reference/labels.md has the rules.
//
// # Annotations
//
// Label Studio's regions are stored as a list of objects, in pixels. Each has a class. A rectangle has a box, as in
// boxes.json; if it is rotated, the box encloses it. A region of a mask has the image's size, and either a polygon or
// a label_studio_rle. The Python package rasterises them.
//
// # The connection
//
// [Connection.Sync] compares a label queue with the project's tasks, and repairs the difference. Each task says which
// example and which request it is for, and one HTTP request creates it whole. So a sync may stop at any point, and the
// next one completes it. [Index] only saves the time of reading old tasks.
//
// An image is a data URI within its task. Label Studio never deletes an uploaded file from its disk, so no erasure could
// reach an upload (C35).
//
// The token goes only to the project's host, and is in no error.
package labelstudio
