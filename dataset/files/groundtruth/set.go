package groundtruth

import (
	"path/filepath"

	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
)

// Set is a set of labelled examples.
type Set struct {
	// Source says what was read, and what was left out.
	Source *realdata.Set
	// Dir is the folder to which the examples' files are relative.
	Dir      string
	Examples []Example
	// Classes has the classes by their numbers in the annotations. It is empty if they have none.
	Classes map[int]string
	// IsCOCO is set if the set comes from a COCO file. Only then do its examples have IDs.
	IsCOCO bool

	// Index finds the examples by their files.
	*Index
}

// Example is a file with its class, or an image with its objects.
type Example struct {
	File, ID string
	Class    string
	Objects  []annotation.Object
}

// Supports returns the number of each class's examples.
func (s *Set) Supports() map[string]int64 {
	supports := map[string]int64{}
	for _, example := range s.Examples {
		supports[example.Class]++
	}
	return supports
}

// Path returns where an example's file is.
func (s *Set) Path(example int) string { return filepath.Join(s.Dir, s.Examples[example].File) }
