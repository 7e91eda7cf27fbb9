package history

import (
	"cmp"
	"slices"

	"hone/runner/project"
)

// Entry records the name under which a version of the project's sources has run on a server. The sources are
// the files whose edits matter: see [project.Sources].
//
// The name is that of an experiment on the server or, without a training job, of a single campaign.
type Entry struct {
	Name string `json:"name"`
	// Files has the digest of each source. Entries of earlier releases have a Fingerprint instead.
	Files       map[string]string `json:"files,omitempty"`
	Fingerprint string            `json:"fingerprint,omitempty"`
	Server      string            `json:"server,omitempty"` // empty for the embedded server
	// Cluster is the ID of a shared server, which may have several addresses.
	Cluster string `json:"cluster,omitempty"`
	// Runner identifies this copy of the project to a shared server.
	Runner string `json:"runner,omitempty"`
	// SpaceVersion is the version of the project's space from which all seeds draw.
	SpaceVersion int `json:"space_version,omitempty"`
	// CopiesPolicy is set if the arms use a copy of the project's policy, which no colleague's run replaces.
	CopiesPolicy bool `json:"copies_policy,omitempty"`
	// Suffix makes the generator's name unique on a shared server, where other projects' workers may have the same
	// name.
	Suffix string `json:"suffix"`
	// EditedMidway is set once other sources have continued the campaigns.
	EditedMidway bool `json:"mixed,omitempty"`
	// SuspectConfigFile names a file that may have changed the configuration during a run.
	SuspectConfigFile string `json:"appeared,omitempty"`
	// SharedCheckpoint names a file that several training jobs have used.
	SharedCheckpoint string `json:"shared_checkpoint,omitempty"`
	// Invocations lists, by campaign, the IDs of the executions of hone run whose training job may have contributed to
	// its models.
	Invocations map[string][]string `json:"invocations,omitempty"`
	// Described lists the campaigns whose last model the run has described to the server.
	Described []string `json:"described,omitempty"`

	// Photographs is the dataset of the key like, and Camera the camera that is fitted to it.
	Photographs string `json:"photographs,omitempty"`
	Camera      Camera `json:"camera,omitzero"`
	Before      Before `json:"before,omitzero"`

	// Store is the ID of the campaigns' stored samples. Outdated is set once the generator no longer makes those samples.
	Store    string `json:"store,omitempty"`
	Outdated bool   `json:"outdated,omitempty"`
	// Reuse is the label under which the campaigns share samples on a fleet.
	Reuse string `json:"reuse,omitempty"`
	// DigestStore is like Store, for the campaigns of hone make.
	DigestStore string `json:"digest_store,omitempty"`
	// Declared has the result of [project.Project.DeclaredInputs] at the start of the entry's last run.
	Declared map[string]string `json:"declared,omitempty"`
	// Data has the result of [project.Sources.DataDigests] at the end of the entry's last run. It is nil during a
	// run, whose programs may write to those files.
	Data map[string]string `json:"data,omitempty"`
	// SkipsInstallations is set unless a release up to 0.5 has computed Data.
	SkipsInstallations bool `json:"skips_installations,omitempty"`
	// Counts has the numbers of samples through which the campaigns grow, and Design identifies what else decides their
	// scenarios: see [History.PlanCounts].
	Counts []uint64 `json:"counts,omitempty"`
	Design string   `json:"design,omitempty"`
	// PlansSeeds is set unless an earlier release began the entry, which then has [project.FirstTerms].
	PlansSeeds bool `json:"plans_seeds,omitempty"`

	// Terms are those with which the experiment began. Releases up to 0.4 stored none, and only 0.3 stored Inputs.
	Terms  project.Terms     `json:"terms,omitzero"`
	Inputs map[string]string `json:"inputs,omitempty"`

	// Unread is set at the end of a run that could not read the results of a finished training.
	Unread *project.TrainingInputs `json:"unread,omitempty"`
	// Corrects has, by name, the Suffix of each entry whose finished trainings this one may take over.
	Corrects map[string]string `json:"corrects,omitempty"`
	// CorrectedVersion is the version of the terms of those trainings. Only releases 0.6 and 0.7 wrote it.
	CorrectedVersion int `json:"corrected_reader,omitempty"`
}

// Before says where the data of the key before are.
type Before struct {
	// Experiment is the one after which their datasets are named. It may be an earlier one.
	Experiment string `json:"experiment"`
	// Inputs identifies everything that they depend on.
	Inputs string `json:"inputs"`
}

// Camera is a camera in the history.
type Camera struct {
	// Space is the version of the project's space that has the camera's factors, as NAME@VERSION.
	Space string `json:"space"`
	// Inputs identifies everything that the fit depends on.
	Inputs string `json:"inputs"`
}

// Reference returns the dataset with which whole images are compared, and to which the camera is fitted.
func (e *Entry) Reference() string {
	if e.Terms.Objects.Alone {
		return e.Terms.Objects.Dataset
	}
	return e.Photographs
}

// HasOutdatedTerms reports whether the entry's trainings were measured by other rules than further ones would be.
func (e *Entry) HasOutdatedTerms() bool {
	return cmp.Or(e.CorrectedVersion, e.Terms.Version) < project.TermsVersion
}

// TrainedTogether reports whether one run has trained all the campaigns, as far as the history tells. A history that
// lists no invocation for any of them counts as yes.
func (e *Entry) TrainedTogether(campaigns []string) bool {
	first := e.Invocations[campaigns[0]]
	differs := func(campaign string) bool { return !slices.Equal(first, e.Invocations[campaign]) }
	return len(first) <= 1 && !slices.ContainsFunc(campaigns, differs)
}

// FirstCount returns the number of samples with which the campaigns are created, given the number in the project.
func (e *Entry) FirstCount(samples uint64) uint64 {
	if len(e.Counts) == 0 {
		return samples
	}
	return e.Counts[0]
}

// NextCount returns the number of samples to which a campaign that has the given number is extended, or 0.
func (e *Entry) NextCount(samples uint64) uint64 {
	if i := slices.Index(e.Counts, samples); i >= 0 && i+1 < len(e.Counts) {
		return e.Counts[i+1]
	}
	return 0
}
