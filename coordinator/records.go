package coordinator

import (
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Records returns the status of campaigns, datasets, models and policies, for SQL queries.
func (c *Coordinator) Records() (r loop.Records) {
	c.node.View(func(s *state.State) { r = RecordsOf(s) })
	return r
}

// RecordsOf returns the records of a state, which may be partial: without what a reader may not see (C39).
func RecordsOf(s *state.State) (r loop.Records) {
	r.AuditLog = auditLogRecords(s)

	// These rows are many and seldom queried, so they are built on demand.
	labellings := s.Labellings()
	r.LabelRequests = func() []map[string]any { return labelRequestRecords(labellings) }
	r.Labels = func() []map[string]any { return labelRecords(labellings) }

	for _, campaign := range s.Campaigns() {
		r.Campaigns = append(r.Campaigns, campaignRecord(s, &campaign))
		r.Reviews = appendReviews(r.Reviews, campaign.Campaign.Name, s.Reviews(campaign.Campaign.Name))
	}

	datasets := lists.Map(s.Datasets(), s.DatasetVersions)
	r.ContentRanges = func() []map[string]any { return slices.Concat(lists.Map(datasets, contentRanges)...) }
	for _, versions := range datasets {
		for i := range versions {
			r.Datasets = append(r.Datasets, datasetRecord(&versions[i]))
		}
	}

	for _, line := range s.ModelLines() {
		for _, v := range slices.Concat(line.Sealed, line.Open) {
			m := loop.ModelRecord{Line: line.Line, Version: v.Version, Outcomes: v.Rows, Sealed: v.Sealed}
			m.PlannedSeeds = v.PlannedSeeds
			m.Overlapping = v.Overlapping
			m.TrainedRounds = s.TrainedRounds(&v)
			m.State = v.TrainingState(time.Now())
			if t := v.Training; t != nil {
				m.StartedAt = new(timeFromMicros(t.StartedAt))
				m.HeardAt = new(timeFromMicros(t.HeardAt))
				m.Parameters = t.Parameters
				m.Tracker = t.Tracker
				m.Problem = t.Problem
			}
			if v.Sealed {
				m.At = new(timeFromMicros(v.At))
				m.Sequence = new(v.Sequence)
			}
			for _, d := range v.TrainedOn {
				m.TrainedOn = append(m.TrainedOn, d.String())
			}
			r.Models = append(r.Models, m)
		}
	}

	for _, latest := range s.Policies() {
		for _, p := range s.PolicyVersions(latest.Policy.Name) {
			r.Policies = append(r.Policies, loop.PolicyRecord{
				Policy:   p.Policy.Name,
				Version:  p.Policy.Version,
				Strategy: p.Policy.Strategy,
				Canary:   float64(p.Canary) / 1e6, // the state has the share in millionths
				Author:   p.Author,
				Reason:   p.Reason,
				Document: p.Document,
				At:       timeFromMicros(p.At),
			})
		}
	}
	return r
}

// contentRanges returns a row for each component of a dataset, with the range of versions that have it unchanged. A
// version repeats the components of all earlier rounds, so a row for each version would grow with their square.
func contentRanges(versions []state.DatasetVersion) (rows []map[string]any) {
	var previous []state.Selected
	var open []map[string]any // the rows of previous
	for _, d := range versions {
		// A version may omit the first rounds of the previous one, and differ from it in the last ones.
		omitted := 0
		for len(d.Selection) > 0 && omitted < len(previous) && previous[omitted].Round < d.Selection[0].Round {
			omitted++
		}
		shared := state.CommonPrefix(previous[omitted:], d.Selection)
		for _, row := range slices.Concat(open[:omitted], open[omitted+shared:]) {
			row["until_version"] = d.Version
		}
		open = open[omitted:][:shared]

		for _, part := range d.Selection[shared:] {
			open = append(open, map[string]any{
				"dataset":      d.Name,
				"from_version": d.Version,
				"round":        part.Round,
				"split":        part.Domain.String(),
				"component":    part.Component,
				"samples":      part.Indices.Count(),
			})
		}
		rows = append(rows, open[shared:]...)
		previous = d.Selection
	}
	return rows
}

// auditLogRecords returns a function that may be called after the state has changed. Few queries call it, so a partial
// state filters its log only then.
func auditLogRecords(s *state.State) func() []loop.AuditLogRecord {
	frozen := *s // a shallow copy, which keeps the log as it is now
	return func() (records []loop.AuditLogRecord) {
		for _, e := range frozen.AuditLog() {
			request := &e.Request
			records = append(records, loop.AuditLogRecord{
				At:        timeFromMicros(e.At),
				Author:    request.Author,
				TokenID:   request.TokenID,
				Role:      request.Role,
				Operation: request.Operation,
				Kind:      request.Kind,
				Name:      request.Name,
				Reason:    request.Reason,
				Path:      request.Path,
				Command:   request.Command,
			})
		}

		return records
	}
}

func timeFromMicros(micros int64) time.Time { return time.UnixMicro(micros).UTC() }

func campaignRecord(s *state.State, c *state.Campaign) loop.CampaignRecord {
	spec := c.Campaign
	r := loop.CampaignRecord{
		Campaign:  spec.Name,
		State:     StateOf(s, c),
		Owner:     spec.Owner,
		Space:     humanize.Versioned(spec.Space, c.SpaceVersion),
		Generator: spec.Generator,
		Gates:     spec.Gates,
		Samples:   spec.Samples,
		Committed: c.Domains[sample.Train].Committed,
		Rejected:  c.Total.Rejected,
		Abandoned: c.Total.Abandoned,
		Round:     c.Round,
		Rounds:    spec.Rounds,
		Currency:  spec.Price.Currency,
		Seconds:   float64(c.Spent.Millis) / 1000,
		Document:  c.Document,
		At:        timeFromMicros(c.At),
	}
	if c.PolicyVersion > 0 {
		r.Policy = humanize.Versioned(spec.Policy, c.PolicyVersion)
	}

	if spec.TiltBy == loop.LikenessGate {
		r.Like = spec.GateSetups[loop.LikenessGate].References["reference"].Dataset
	}
	if spec.Money > 0 {
		r.Budget = new(spec.Money)
	}
	if spec.Price.Known() {
		r.Spent = new(float64(c.Spent.Micros) / 1e6)
	}
	return r
}

// appendReviews appends a row for each of a campaign's reviews. Only the latest review of a sample counts; the earlier
// ones are overruled.
func appendReviews(records []loop.ReviewRecord, campaign string, reviews []state.Review) []loop.ReviewRecord {
	latest := state.LatestReviews(reviews)
	for i := range reviews {
		review := &reviews[i]
		sample := &reviews[i].Sample
		overruled := latest[sample.Name] != review
		records = append(records, loop.ReviewRecord{
			Campaign:   campaign,
			Sample:     sample.Name.Key(),
			Digest:     sample.Digest.String(),
			Round:      sample.Name.Round,
			Split:      sample.Name.Domain.String(),
			Component:  sample.Name.Component,
			Index:      sample.Name.Index,
			Attempt:    sample.Name.Attempt,
			Verdict:    string(review.Verdict),
			Author:     review.Author,
			Reason:     review.Reason,
			Queues:     sample.Queues,
			RejectedBy: sample.RejectedBy,
			Calibrates: sample.Calibration != nil && !overruled,
			Overruled:  overruled,
			At:         timeFromMicros(review.At),
		})
	}

	return records
}

// labelRequestRecords returns a row for each example of each request, except for erased examples.
func labelRequestRecords(all []state.Labelling) (rows []map[string]any) {
	for _, l := range all {
		for _, r := range l.Requests {
			for _, position := range r.Examples {
				if l.Examples[position].Name == "" { // erased
					continue
				}

				row := map[string]any{
					"space":        l.Space,
					"request":      r.Name,
					"example":      l.Examples[position].Name,
					"campaign":     r.Campaign,
					"round":        r.Round,
					"dataset":      r.Dataset,
					"requested_at": timeFromMicros(r.At),
					"version":      r.Version,
					"random":       l.Examples[position].Random,
					"_position":    position,
				}
				if r.Queued() {
					row["expires_at"] = timeFromMicros(r.ExpiresAt)
				}
				rows = append(rows, row)
			}
		}
	}

	return rows
}

// labelRecords returns a row for each label, including replaced ones.
func labelRecords(all []state.Labelling) (rows []map[string]any) {
	for _, l := range all {
		for _, example := range l.Examples {
			for i, label := range example.Labels {
				rows = append(rows, map[string]any{
					"space":         l.Space,
					"example":       example.Name,
					"class":         label.Class,
					"none":          label.None(),
					"annotation":    label.Annotation,
					"author":        label.Author,
					"stated_author": label.StatedAuthor,
					"started_from":  label.StartedFrom,
					"labelled_at":   timeFromMicros(label.At),
					"current":       i == len(example.Labels)-1 && !label.Withdrawn,
				})
			}
		}
	}

	return rows
}

func datasetRecord(d *state.DatasetVersion) loop.DatasetRecord {
	r := loop.DatasetRecord{
		Dataset:  d.Name,
		Version:  d.Version,
		Campaign: d.Campaign,
		Split:    d.Split,
		Samples:  d.Samples,
		Sequence: d.Sequence,
		At:       timeFromMicros(d.At),
	}
	if d.Import != nil {
		r.Origin = string(d.Import.Origin)
	}

	if !d.AwaitsDigest() {
		r.Manifest = d.Manifest.Digest.String()
	}

	r.Revoked = d.Revoked()
	return r
}

// StateOf returns a campaign's user-visible state: it is done only when its last dataset version is published.
func StateOf(s *state.State, campaign *state.Campaign) string {
	if campaign.State == state.Done || campaign.State == state.DoneShort {
		round, ok := s.Round(campaign.Campaign.Name, campaign.Round)
		if ok && len(leader.Unpublished(s, campaign.Campaign.Name, &round)) > 0 {
			return string(state.Running)
		}
	}
	return string(campaign.State)
}
