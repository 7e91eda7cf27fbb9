package behaviours

// OutputVersion identifies the behaviours by which a generator's files became samples. It is stored with the samples
// and not with an experiment, because experiments share their samples.
type OutputVersion int

const (
	// FirstOutput is the version of the releases up to 0.4.
	FirstOutput OutputVersion = iota
	// RandomSurplus is the version of release 0.5. It lets the seed choose among surplus samples, and adds tables and
	// label formats.
	RandomSurplus
	// NumberRows gives a sample its rows of a table of numbers.
	NumberRows

	// LatestOutput is the version of new samples.
	LatestOutput = NumberRows
)

// Behaviours returns what a version does differently from the latest.
func (v OutputVersion) Behaviours() Output {
	return Output{
		KeepsFirstOfSurplus:  v < RandomSurplus,
		SkipsOptionalFormats: v < RandomSurplus,
		TakesTableAsSample:   v < RandomSurplus,
		OmitsAssetAttributes: v < RandomSurplus,
		SkipsRows:            v < NumberRows,
	}
}

// Output are the behaviours of calling a generator's command, and of reading its files.
type Output struct {
	// KeepsFirstOfSurplus keeps the first samples of a call that writes more than it was asked for.
	KeepsFirstOfSurplus bool
	// SkipsOptionalFormats passes on the labels of LabelMe, CVAT and the like, without reading their objects.
	SkipsOptionalFormats bool
	// TakesTableAsSample takes a table for one sample, and not each of its rows.
	TakesTableAsSample bool
	// OmitsAssetAttributes leaves the attributes of assets out of {scenarios}.
	OmitsAssetAttributes bool
	// SkipsRows gives no sample its rows of a table of numbers.
	SkipsRows bool
}
