package project

import (
	"slices"
	"strings"

	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// TermsVersion identifies the rules by which Hone reads results, real data and a generator's files. All models of an
// experiment must be measured alike, so an experiment of a lower version trains no further. Raise it whenever a file
// that could be read before gives other outcomes or samples.
const TermsVersion = 4

// Terms are what a release derives from a project's files when an experiment begins. The history stores them, so that
// later seeds and rounds are comparable with the first, whichever release runs them.
type Terms struct {
	// Version is the [TermsVersion] of the release that began the experiment.
	Version int `json:"reader,omitempty"`
	// LearnFrom has the sets that steer, without model lines. In their names, ownName stands for an arm's campaign.
	LearnFrom []loop.LearnFrom `json:"learn_from,omitempty"`
	// Objects is zero unless labelled objects steer.
	Objects ObjectTerms `json:"objects,omitzero"`
	// CodeExtensions mark the files whose addition or removal is always an edit.
	CodeExtensions []string `json:"code_extensions,omitempty"`
	// Before is that key. It decides the arms, so not even --resume can change it.
	Before string `json:"before,omitempty"`
}

// ObjectTerms name the labelled photographs whose objects steer an experiment.
type ObjectTerms struct {
	Dataset string `json:"dataset"`
	// Alone is set unless other photographs steer too, as whole images.
	Alone bool `json:"alone,omitempty"`
}

const ownName = "{campaign}"

// firstCodeExtensions are the codeExtensions up to version 0.3.
var firstCodeExtensions = strings.Fields(
	`.py .pyx .sh .bash .r .jl .lua .js .mjs .ts .go .rs .c .cc .cpp .cu .h .hpp .java .m`)

// FirstTerms returns the terms by which the sources of an experiment up to version 0.3 are recognised.
func FirstTerms() Terms {
	return Terms{CodeExtensions: firstCodeExtensions}
}

// NewTerms returns the terms of an experiment that begins now.
func (p *Project) NewTerms() Terms {
	return Terms{
		Version:        TermsVersion,
		LearnFrom:      renameOwnSets(p.steeringSets(), p.BaseCampaign.Name, ownName, ""),
		CodeExtensions: codeExtensions,
		Before:         p.Before,
	}
}

// Reading says how the experiment reads real data. evalSet is "" unless they are the ground truth of that set.
func (p *Project) Reading(evalSet string) realdata.Options {
	options := realdata.Options{
		Format:      p.Script.Format,
		Space:       &p.Space,
		ClassFactor: p.ClassFactor(),
		Masks:       p.Masks,
	}
	if p.Script.GroundTruth[evalSet] != "" { // otherwise they are the data on which the trainer validates
		options.EvalSet = evalSet
	}
	return options
}

// LearnFrom returns the key learn_from of the experiment's campaigns, for a model line.
func (p *Project) LearnFrom(modelLine string) []loop.LearnFrom {
	entries := p.Terms.LearnFrom
	if entries == nil {
		entries = p.NewTerms().LearnFrom
	}
	return renameOwnSets(entries, ownName, p.BaseCampaign.Name, modelLine)
}

// LearnFromAs is like LearnFrom, for a campaign of another name than the project's.
func (p *Project) LearnFromAs(campaign, modelLine string) []loop.LearnFrom {
	return renameOwnSets(p.LearnFrom(modelLine), p.BaseCampaign.Name, campaign, modelLine)
}

// LearnsFrom reports whether an evaluation set steers. The campaign's own sets count only if the project names them.
func (p *Project) LearnsFrom(set string) bool {
	if isOwnSet(set, p.BaseCampaign.Name) {
		return hasSet(p.BaseCampaign.LearnFrom, set)
	}
	return hasSet(p.LearnFrom(""), set)
}

func hasSet(entries []loop.LearnFrom, set string) bool {
	return slices.ContainsFunc(entries, func(l loop.LearnFrom) bool {
		return humanize.Unversioned(l.EvalSet) == humanize.Unversioned(set)
	})
}

// isOwnSet reports whether a set has a campaign's training or evaluation samples.
func isOwnSet(set, campaign string) bool {
	return slices.Contains([]string{campaign, loop.EvaluationSet(campaign)}, humanize.Unversioned(set))
}

// renameOwnSets returns the entries of one campaign as those of another, which learns from the given model line.
func renameOwnSets(entries []loop.LearnFrom, from, to, modelLine string) []loop.LearnFrom {
	return lists.Map(entries, func(entry loop.LearnFrom) loop.LearnFrom {
		entry.ModelLine = modelLine
		if isOwnSet(entry.EvalSet, from) {
			entry.EvalSet = to + strings.TrimPrefix(entry.EvalSet, from)
		}
		return entry
	})
}
