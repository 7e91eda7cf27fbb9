package loop

import (
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Nearly every package uses these types, often beside a variable called sample, space or evidence that would hide the
// type's own package.
type (
	// Digest is a [sample.Digest].
	Digest = sample.Digest
	// Member is a [sample.Member].
	Member = sample.Member
	// Name is a [sample.Name].
	Name = sample.Name
	// Unit is a [sample.Unit].
	Unit = sample.Unit

	// Code is a [space.Code].
	Code = space.Code
	// Factor is a [space.Factor].
	Factor = space.Factor
	// Level is a [space.Level].
	Level = space.Level
	// Round is a [space.Round].
	Round = space.Round
	// Scenario is a [space.Scenario].
	Scenario = space.Scenario
	// Slice is a [space.Slice].
	Slice = space.Slice
	// Space is a [space.Space].
	Space = space.Space

	// Evidence is an [evidence.Evidence].
	Evidence = evidence.Evidence
)

// AppendSample is [sample.AppendSample]. The examples of package api use it for the responses of their stub server.
func AppendSample(dst []byte, key string, members []Member) ([]byte, Digest, error) {
	return sample.AppendSample(dst, key, members)
}
