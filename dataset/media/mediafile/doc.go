// Package mediafile tells clips, DICOM files, volumes and arrays from a sample's other files, and names the files that
// no gate checks. It reads no pixels; package mediareader does.
package mediafile
