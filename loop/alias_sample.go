package loop

import "hone/loop/sample"

// Digest is an alias of [sample.Digest].
type Digest = sample.Digest

// Domain is an alias of [sample.Domain].
type Domain = sample.Domain

// Member is an alias of [sample.Member].
type Member = sample.Member

// Name is an alias of [sample.Name].
type Name = sample.Name

// Unit is an alias of [sample.Unit].
type Unit = sample.Unit

// The constants of package sample, which documents them.
const (
	Evaluation     = sample.Evaluation
	MaxAttempt     = sample.MaxAttempt
	MaxExt         = sample.MaxExt
	MaxMembers     = sample.MaxMembers
	MaxQuota       = sample.MaxQuota
	MaxSampleBytes = sample.MaxSampleBytes
	MaxUnit        = sample.MaxUnit
	Probe          = sample.Probe
	Train          = sample.Train
)

// AppendEnd calls [sample.AppendEnd].
func AppendEnd(dst []byte) []byte { return sample.AppendEnd(dst) }

// AppendSample calls [sample.AppendSample].
func AppendSample(dst []byte, key string, members []Member) ([]byte, Digest, error) {
	return sample.AppendSample(dst, key, members)
}

// ParseDigest calls [sample.ParseDigest].
func ParseDigest(s string) (Digest, error) { return sample.ParseDigest(s) }

// ParseDomain calls [sample.ParseDomain].
func ParseDomain(s string) (Domain, bool) { return sample.ParseDomain(s) }

// ParseUnit calls [sample.ParseUnit].
func ParseUnit(id string) (Unit, error) { return sample.ParseUnit(id) }

// ReadSample calls [sample.ReadSample].
func ReadSample(b []byte, limit int) (key string, members []Member, digest Digest, err error) {
	return sample.ReadSample(b, limit)
}

// SampleDigest calls [sample.SampleDigest].
func SampleDigest(members []Member) (Digest, error) { return sample.SampleDigest(members) }

// SampleSeed calls [sample.SampleSeed].
func SampleSeed(campaignSeed uint64, name Name) uint64 {
	return sample.SampleSeed(campaignSeed, name)
}

// ValidName calls [sample.ValidName].
func ValidName(name string) bool { return sample.ValidName(name) }
