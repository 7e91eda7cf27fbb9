package monitoring

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/drifting"
	"hone/loop/space"
)

const driftRule = "drift"

// DriftingSpace is the latest version of a space, with what is known of its deployment.
type DriftingSpace struct {
	Space *space.Space
	// At is when the version was stored, in Unix microseconds.
	At int64
	// Followers are the running campaigns with follow_deployment.
	Followers []string
	// Observed is nil without recent observations.
	Observed *DriftObservations
	// OutcomeValues are those of the recent real outcomes, and OutcomeQuery is SQL that lists them.
	OutcomeValues []DriftValue
	OutcomeQuery  string
}

// DriftObservations are the observations of the present week, compared with the target.
type DriftObservations struct {
	drifting.Findings
	// Week is nil without a history. If campaigns follow deployment, its days must have all factors.
	Week *drifting.Week
	// Period describes the compared days, and Span is the time from their first observation to their last.
	Period string
	Span   time.Duration
	// ByVersion divides the compared observations. It may be nil if the space has one version, or lacks no value.
	ByVersion []DriftPosts
}

// DriftPosts are the observations that were posted while a version of the space was the latest. Their factors are
// numbered as in the present version.
type DriftPosts struct {
	Space  *space.Space
	Values []space.Sighting
}

// DriftValue is a value that had no level when it was posted. Examples of Total outcomes have it.
type DriftValue struct {
	Factor, Value   string
	Examples, Total float64
}

// DriftAlerts returns the alerts that are open now, given those that were open before.
//
// An alert's key lists the differences that raised it. It lasts while any of them does, and a difference of another
// factor, or in the other direction, raises a new alert.
func DriftAlerts(d *DriftingSpace, open []Alert, now time.Time) []Alert {
	return d.alerts(slices.Concat(d.observedDifferences(), d.lackingInOutcomes()), open, now)
}

// alerts continues the open alerts, and raises one for each kind of difference that those do not cover.
func (d *DriftingSpace) alerts(differences []driftDifference, open []Alert, now time.Time) (found []Alert) {
	isCovered := map[string]bool{}
	take := func(wanted func(*driftDifference) bool) (taken []driftDifference) {
		for _, x := range differences {
			if !isCovered[x.topic] && wanted(&x) {
				isCovered[x.topic] = true
				taken = append(taken, x)
			}
		}
		return taken
	}

	for _, a := range open {
		ids := strings.Split(a.Key, "-")
		lasting := take(func(x *driftDifference) bool { return x.lasts && slices.Contains(ids, x.id()) })
		if lasting != nil {
			found = append(found, d.alert(a.Key, a.Since, lasting))
		}
	}

	for _, isLacking := range []bool{false, true} {
		fresh := take(func(x *driftDifference) bool { return x.raises && x.isLacking == isLacking })
		if fresh != nil {
			key := strings.Join(lists.Map(fresh, driftDifference.id), "-")
			found = append(found, d.alert(key, now.UnixMicro(), fresh))
		}
	}
	return found
}

// id is short, and the same for as long as the level and the direction are.
func (x driftDifference) id() string {
	identity := fmt.Sprint(x.name, x.isLacking, x.share > x.expected)
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(identity)))
}

// alert describes some differences of one kind.
func (d *DriftingSpace) alert(key string, since int64, differences []driftDifference) Alert {
	const maxNamed = 3
	name := d.Space.Name
	first := differences[0]
	figures := lists.Map(lists.Head(differences, maxNamed), func(x driftDifference) string { return x.figures })
	if more := len(differences) - maxNamed; more > 0 {
		figures = append(figures, fmt.Sprintf("and %d more", more))
	}

	happened := fmt.Sprintf("Deployment has drifted in space %s", name)
	if first.isLacking {
		happened = fmt.Sprintf("Deployment has values that space %s lacks", name)
	}
	sentences := []string{fmt.Sprintf("%s (%s): %s.", happened, first.period, strings.Join(figures, "; "))}

	const week = int64(7 * 24 * time.Hour / time.Microsecond)
	if isJustBefore := d.At <= since && since-d.At < week; isJustBefore && d.Space.Version > 1 {
		sentences = append(sentences, fmt.Sprintf("The space got version %d on %s.",
			d.Space.Version, time.UnixMicro(d.At).UTC().Format(time.DateOnly)))
	}

	alert := Alert{Key: key, Rule: driftRule, Since: since, Command: first.command}
	switch {
	case first.isLacking:
		sentences = append(sentences, "No samples are generated for such a value until the space has a level "+
			"with a share for it, which the generator must support.")
	case len(d.Followers) > 0:
		sentences = append(sentences, fmt.Sprintf("With follow_deployment, the samples of %s %s already follow "+
			"the new shares. This alert ends about two weeks after the last shift.",
			humanize.Plural(len(d.Followers), "campaign"), humanize.List(humanize.Abbreviate(d.Followers, maxNamed))))
	default:
		sentences = append(sentences, "No campaign follows deployment, so the target stays as it is. "+
			"If the change will last, update the target with hone space retarget.")
	}
	alert.Summary = strings.Join(sentences, " ")
	return alert
}
