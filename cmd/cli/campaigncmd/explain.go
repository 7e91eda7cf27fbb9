package campaigncmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/decide"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/report/describe"
)

// A round's decision is a mixture of components, each with a share and a quota of samples. The base is the component
// that covers the whole space, and a boost is one that adds training samples of a single slice. If the campaign has a
// canary, two policy versions each decide a part of the round, which is called an arm.
//
// A component has no field for its kind. The first row that matches gives it:
//
//	kind        recognised by       its samples
//	replay      training, Replay    lie near real examples on which the model failed
//	coverage    training, Rows > 0  are one for each listed combination of levels
//	curriculum  Over is curriculum  have their free factors drawn from the curriculum's distribution
//	base        training, no Slice  come from the whole space
//	evaluation  Domain              are never trained on
//
// Independently of that, every training component with a Slice is listed as a boost.

// explain prints a round's decision in prose: the boosted slices and their reasons, the rest of the mixture, and
// the slices that were damped or quarantined.
func explain(w io.Writer, r *api.Round) {
	decision := r.Decision
	if decision.Strategy == decide.StrategyMake {
		explainFixedRequest(w, r)
		return
	}

	fmt.Fprintf(w, "Round %d of campaign %s, by strategy %s.\n", r.Round, r.Campaign, decision.Strategy)
	cmdutil.Paragraph(w, "", r.Expiry)
	outcomes := decision.EvidenceRows
	switch {
	case decision.Strategy == decide.StrategySubmitted:
		fmt.Fprintln(w, "Hone decided nothing from evidence.")
	case decision.Evidence.IsZero() && outcomes == 0:
		fmt.Fprintln(w, "There was no evidence yet, so no slice could be boosted.")
	case outcomes == 0:
		fmt.Fprintf(w, "Decided from the sample scores posted up to log position %d; there were no outcomes.\n",
			r.Sequence)
	default:
		rate := failureRateClause(decision)
		fmt.Fprintf(w, "Decided from %s outcomes%s (all that were posted up to log position %d).",
			humanize.Thousands(outcomes), rate, r.Sequence)
		if rate != "" {
			fmt.Fprint(w, " Newer models weigh more in that rate.")
		}
		fmt.Fprintln(w)
	}

	cmdutil.Paragraph(w, "", describe.Origin(decision))

	// The trust region limits how far the shares move from those of the previous round. Step is the part of the full
	// move that it allowed. A divergence below 1e-12 is rounding error.
	if r.Round > 1 && decision.KL > 1e-12 {
		extent := "as far as was"
		if decision.Step < 1 {
			extent = humanize.Percent(decision.Step) + " of the way that was"
		}
		cmdutil.Paragraphf(w, "",
			"The shares moved %s planned for this round. The size of that change, which the policy limits, is %.3g "+
				"(the KL divergence from the previous round: 0 if nothing changed; tilt and replay do not count).",
			extent, decision.KL)
	}

	if canary := decision.Canary; canary != nil {
		canaryStep := ""
		if r.Round > 1 && outcomes > 0 {
			canaryStep = fmt.Sprintf("The canary's arm moved %s of its own planned way (%.3g nats). ",
				humanize.Percent(canary.Step), canary.KL)
		}
		cmdutil.Paragraphf(w, "",
			"%sThe round has two arms: %s training samples are decided by the canary (policy version %d, strategy %s), and the rest by version %d. Shares refer to the whole mixture.",
			canaryStep, humanize.Thousands(canary.Quota), canary.PolicyVersion, canary.Strategy, decision.PolicyVersion)
	}

	writeRoundSpace(w, decision)
	if decision.Followed == nil {
		writeTargetChange(w, decision)
	}
	if decision.Effective > 0 {
		cmdutil.Paragraphf(w, "",
			"If training reweights the samples to match deployment, their effective sample size is %.0f%% of their number.",
			100*decision.Effective)
	}

	writeAttribution(w, "", decision.Attribution())
	writeBoosts(w, decision)
	writeOtherComponents(w, decision)
	writeDetails(w, decision)
}

// writeBoosts prints each boosted slice with its share and reason. A boost is a training component that has a slice.
func writeBoosts(w io.Writer, d *api.Decision) {
	boosts := 0
	for _, component := range describe.Parts(d) {
		if len(component.Slice) == 0 {
			continue
		}

		boosts++
		if boosts == 1 {
			fmt.Fprint(w, "\nBoosted slices:\n")
		}

		fmt.Fprintf(w, "\n  %s: %s of the mixture, %s%s\n", humanize.Printable(component.Name),
			humanize.Percent(component.Share), humanize.Count(component.Quota, "sample"), inArm(d, &component))
		cmdutil.Paragraph(w, "    ", describe.Reason(&component))
		if describe.IsTested(&component) {
			cmdutil.Paragraph(w, "    ", significance(component.Reason))
		}

		// Accepted is 0 if the space has no constraints. With quota_by, it differs between the levels.
		if component.Accepted > 0 && component.Accepted < 1 && len(component.By) == 0 {
			cmdutil.Paragraphf(w, "    ", "The constraints accept %s of its draws.",
				humanize.Percent(component.Accepted))
		}
	}

	if boosts == 0 {
		fmt.Fprint(w, "\nNo slice was boosted.\n")
	}
}

// inArm returns the clause that names a component's arm, or "" if the round has no canary.
func inArm(d *api.Decision, component *api.Component) string {
	if d.Canary == nil {
		return ""
	}
	return ", in the " + armOf(component) + " arm"
}

// writeDetails prints what a decision has besides its mixture.
func writeDetails(w io.Writer, d *api.Decision) {
	cmdutil.WriteSection(w, describe.FollowedTarget(d))
	cmdutil.WriteSection(w, describe.Photographs(d))
	tiltOptions := describe.TiltOptions{Round: "this round", MaxStrata: describe.FewStrata}
	cmdutil.WriteSection(w, describe.Tilt(d.Tilt, tiltOptions))
	cmdutil.WriteSection(w, describe.Advice(d.Advice, cmdutil.MaxExplainedRanges))
	cmdutil.WriteSection(w, describe.Twins(d.Twins))
	cmdutil.WriteSection(w, describe.Damped(d.Memory))
	cmdutil.WriteSection(w, describeNotes(d.Notes, d.CodedNotes, d.Tilt))

	arm := d.Canary
	if arm == nil {
		return
	}
	for _, section := range []*describe.Document{
		describe.Tilt(arm.Tilt, tiltOptions),
		describe.Damped(arm.Memory),
		describeNotes(arm.Notes, arm.CodedNotes, arm.Tilt),
	} {
		if section != nil {
			section.Title += " in the canary's arm"
			cmdutil.WriteSection(w, section)
		}
	}
}

func describeNotes(sentences []string, coded []api.RoundNote, tilt *api.Tilt) *describe.Document {
	notes := roundnote.Show(sentences, coded, roundnote.Context{Tilted: tilt != nil})
	return describe.List("notes", "Notes", lists.Map(notes, describe.Reword))
}

// explainFixedRequest explains a round of a fixed request (hone make).
func explainFixedRequest(w io.Writer, r *api.Round) {
	const maxShown = 20
	fmt.Fprintf(w, "Round %d of campaign %s generates a fixed list of samples; nothing was decided from evidence.\n\n",
		r.Round, r.Campaign)

	omitted := 0
	for i, component := range r.Decision.Components {
		switch {
		case component.Domain != sample.Train.String(): // described below
		case i >= maxShown:
			omitted += max(1, len(component.Positions))
		default:
			fmt.Fprintf(w, "  %s: %s\n",
				humanize.Printable(component.Name), humanize.Count(component.Quota, "sample"))
		}
	}

	if omitted > 0 {
		fmt.Fprintf(w, "  and %s more: hone round show %s %d\n", humanize.Thousands(omitted), r.Campaign, r.Round)
	}
	evaluation := lists.Filter(r.Decision.Components, func(component api.Component) bool {
		return component.Domain == sample.Evaluation.String()
	})
	writeOtherComponents(w, &api.Decision{Components: evaluation})
	cmdutil.Paragraph(w, "", describe.Origin(r.Decision))
}

// significance describes the statistical support for a boost, which its sentence omits.
func significance(reason *space.Reason) string {
	var b strings.Builder
	fmt.Fprintf(&b,
		"Its weighted outcomes count as %.0f independent ones, and are %.1f standard deviations above the rest",
		reason.Support, reason.Z)
	if reason.Groups != reason.Rows { // some rows are not independent, such as the frames of one clip
		fmt.Fprintf(&b, "; the newest model's rows form %s groups", humanize.Thousands(reason.Groups))
	}
	if reason.Q > 0 {
		fmt.Fprintf(&b, "; of the slices with evidence this strong, a share of at most %.2g is expected to be due to chance (the q-value)", reason.Q)
	}

	b.WriteByte('.')
	return b.String()
}

// writeOtherComponents describes the components that are not boosts: base, curriculum, replay, coverage and evaluation.
func writeOtherComponents(w io.Writer, d *api.Decision) {
	var baseShare float64
	var baseQuota, evaluationQuota, curriculumQuota, submittedQuota uint64
	var coverage, curriculum *space.Reason
	var curriculumSignal string

	// A source is a phrase that says where evaluation samples come from. sources keeps the order of the components.
	var sources []string
	quotas := map[string]uint64{} // evaluation samples by source

	// The cases follow the table at the top of this file.
	for _, component := range d.Components {
		isTraining := component.Domain == sample.Train.String()
		switch {
		case len(component.Positions) > 0:
			submittedQuota += component.Quota
		case component.Replay && isTraining: // described below, by arm
		case component.Rows > 0 && isTraining:
			coverage = component.Reason
		case component.Over == string(space.OverCurriculum) && component.Reason != nil:
			curriculum = component.Reason
			curriculumSignal = cmp.Or(component.Signal, component.Name)
			curriculumQuota += component.Quota
		case isTraining && len(component.Slice) == 0:
			baseShare += component.Share
			baseQuota += component.Quota
		case component.Domain == sample.Evaluation.String():
			evaluationQuota += component.Quota

			// All components drawn from the mixture count as one source.
			source := "from the " + component.Source
			if space.Source(component.Source) == space.SourceProbe {
				source = "to probe " + component.Name
			}
			if space.Source(component.Source) == space.SourcePinned {
				source = "of " + component.Name
			}
			if quotas[source] == 0 {
				sources = append(sources, source)
			}
			quotas[source] += component.Quota
		}
	}

	if submittedQuota > 0 {
		fmt.Fprintf(w, "\nA job submitted the scenarios of %s, so the round has no importance weights.\n",
			humanize.Count(submittedQuota, "sample"))
	}
	if baseQuota > 0 {
		fmt.Fprintf(w, "\nThe base, which is drawn from the whole space, keeps %s of the mixture, %s.\n",
			humanize.Percent(baseShare), humanize.Count(baseQuota, "sample"))
	}
	if curriculum != nil {
		cmdutil.NewParagraph(w, fmt.Sprintf("Signal %s, %s: %s",
			curriculumSignal, humanize.Count(curriculumQuota, "sample"), curriculum.Sentence))
	}
	for _, part := range describe.Parts(d) {
		if part.Replay && part.Reason != nil {
			cmdutil.NewParagraph(w, fmt.Sprintf("Signal %s, %s%s: %s",
				part.Signal, humanize.Count(part.Quota, "sample"), inArm(d, &part), describe.Reason(&part)))
		}
	}
	if coverage != nil {
		cmdutil.NewParagraph(w, "Coverage: "+coverage.Sentence)
	}

	if evaluationQuota > 0 {
		counted := lists.Map(sources, func(source string) string {
			return humanize.Thousands(quotas[source]) + " " + source
		})
		fmt.Fprintf(w, "For evaluation, never for training: %s.\n",
			humanize.Printable(humanize.List(humanize.Abbreviate(counted, 6))))
	}
}
