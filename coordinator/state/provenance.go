package state

import (
	"slices"

	"hone/loop"
)

// Provenance is a sample's generator version and gates, as in [loop.SampleRow]. Revoking voids the sample's row, so the
// dataset versions that still contain the sample keep them (C13).
type Provenance struct {
	Generator string `cbor:"1,keyasint,omitempty"`
	Gates     string `cbor:"2,keyasint,omitempty"`
}

// NewProvenance returns the provenance for a command. It is zero if the encoding version does not allow one (C25).
func NewProvenance(generator, gates string, version int) Provenance {
	if version < KeepingProvenance {
		return Provenance{}
	}
	return Provenance{generator, gates}
}

// NewRevokedSample describes a committed sample's row for a command of an encoding version.
func NewRevokedSample(k *loop.KeptSample, version int) RevokedSample {
	return RevokedSample{k.Campaign, k.Name, k.Reference, k.Row, NewProvenance(k.Generator, k.Gates, version)}
}

// KeptProvenance lists the revoked samples of a dataset version that have one campaign and provenance.
type KeptProvenance struct {
	Campaign   string     `cbor:"1,keyasint"`
	Provenance Provenance `cbor:"2,keyasint"`
	Samples    []Selected `cbor:"3,keyasint"`
}

// keepProvenance records the provenance of revoked samples. It omits those that already had an advisory, because the
// version contains an earlier attempt of them.
func (v *DatasetVersion) keepProvenance(origin source, names []loop.Name, advisory []Selected) {
	names = slices.DeleteFunc(names, func(name loop.Name) bool { return selectionContains(advisory, name) })
	if len(names) == 0 || origin.provenance == (Provenance{}) {
		return
	}
	v.Provenances = slices.Clone(v.Provenances)
	i := slices.IndexFunc(v.Provenances, func(k KeptProvenance) bool { return k.Campaign == origin.campaign && k.Provenance == origin.provenance })
	if i < 0 {
		i, v.Provenances = len(v.Provenances), append(v.Provenances, KeptProvenance{Campaign: origin.campaign, Provenance: origin.provenance})
	}
	v.Provenances[i].Samples = withSelected(v.Provenances[i].Samples, names)
}

// hasProvenance reports whether the command carries the provenance of a sample.
func (c *Command) hasProvenance() bool {
	has := func(x RevokedSample) bool { return x.Provenance != Provenance{} }
	return c.Revoke != nil && slices.ContainsFunc(c.Revoke.Samples, has) ||
		c.Delete != nil && slices.ContainsFunc(c.Delete.Withdraw.Samples, has) ||
		c.Deduplicate != nil && slices.ContainsFunc(c.Deduplicate.Samples, has) ||
		c.RecordReviews != nil && slices.ContainsFunc(c.RecordReviews.Samples, func(x ReviewedSample) bool { return x.Provenance != Provenance{} })
}
