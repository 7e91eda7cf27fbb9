package space

// RecentPhotographs records which versions of a dataset of real images a round has compared its samples with, in a
// campaign that follows that dataset. The scores of the comparison are in the round's evidence.
type RecentPhotographs struct {
	Dataset string `json:"dataset"`
	// Objects is set if the images' labelled objects were compared, and not the whole images.
	Objects bool `json:"objects,omitempty"`
	// Latest is the newest version that had arrived. Later ones are new to the next round.
	Latest int `json:"latest"`
	// Used lists the compared versions, newest first. It is empty if the photographs do not move the tilt.
	Used []int `json:"used,omitempty"`
	// Images counts the usable images in those versions. Without Used, it counts those that were too few.
	Images int `json:"images,omitempty"`
	// Skipped lists the new versions that were not usable.
	Skipped []SkippedPhotographs `json:"skipped,omitempty"`
	// Unreached says how the typical photograph differs from nearly all recent samples, in words such as "darker".
	Unreached []string `json:"unreached,omitempty"`
}

// SkippedPhotographs is a dataset version that does not steer.
type SkippedPhotographs struct {
	Version int `json:"version"`
	// Reason completes the sentence "The version does not steer, because".
	Reason string `json:"reason"`
}
