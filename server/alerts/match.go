package alerts

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
)

// The periods are in microseconds.
const (
	// reopenWithin is how long after its end an alert without a known beginning is continued, instead of raised anew.
	reopenWithin = int64(time.Hour / time.Microsecond)
	microsPerDay = 24 * reopenWithin
	// maxShift is how far late results, or other rules, are taken to move the period of one event.
	maxShift = 4 * microsPerDay
)

// relation is a reason to take a finding and a stored alert for the same event. A lower one is stronger.
type relation int

const (
	// bothOpenAtUpgrade is like beforeUpgrade, if both still last. It keeps the alert open although the current rules
	// divide the event into several findings, or join it with an ended one.
	bothOpenAtUpgrade relation = iota
	// overlapping is for equal keys and overlapping periods.
	overlapping
	// beforeUpgrade is for an alert of earlier rules, and a finding in the results that those rules have seen.
	beforeUpgrade
	// shifted is for a finding that late results have moved to another day, slice or rule.
	shifted
	unrelated
)

// match returns the finding that continues each alert, or nil, and whether each finding is of a stored event. The
// closest pairs are matched first.
func match(alerts, findings []state.Alert, now int64) (findingOf []*state.Alert, isKnown []bool) {
	type pair struct {
		alert, finding int
		relation       relation
		// distance is between their beginnings. Another key counts as maxShift more.
		distance int64
	}

	byTopic := map[string][]int{}
	for a := range alerts {
		topic := topicOf(&alerts[a])
		byTopic[topic] = append(byTopic[topic], a)
	}

	var pairs []pair
	for f, finding := range findings {
		since := cmp.Or(finding.Since, now)
		finding.Since = cmp.Or(finding.Since, now-reopenWithin)
		for _, a := range byTopic[topicOf(&finding)] {
			p := pair{a, f, relate(&alerts[a], &finding), distance(alerts[a].Since, since)}
			if alerts[a].Key != finding.Key {
				p.distance += maxShift
			}
			if p.relation != unrelated {
				pairs = append(pairs, p)
			}
		}
	}
	slices.SortStableFunc(pairs, func(a, b pair) int {
		return cmp.Or(cmp.Compare(a.relation, b.relation), cmp.Compare(a.distance, b.distance))
	})

	findingOf = make([]*state.Alert, len(alerts))
	isKnown = make([]bool, len(findings))
	for _, p := range pairs {
		if findingOf[p.alert] == nil && !isKnown[p.finding] {
			findingOf[p.alert] = &findings[p.finding]
			isKnown[p.finding] = true
		}
	}

	// An alert of earlier rules has announced all findings of its event.
	for _, p := range pairs {
		isKnown[p.finding] = isKnown[p.finding] || predatesUpgrade(&alerts[p.alert], &findings[p.finding])
	}
	return findingOf, isKnown
}

// relate compares an alert with a finding of the same topic.
func relate(a, finding *state.Alert) relation {
	isOld := predatesUpgrade(a, finding)
	shift := distance(a.Since, finding.Since)
	areDated := a.Since%microsPerDay == 0 && finding.Since%microsPerDay == 0
	isNear := shift == 0 || (areDated && shift <= maxShift)

	switch {
	case isOld && a.IsOpen() && finding.IsOpen():
		return bothOpenAtUpgrade
	case a.Key == finding.Key && (shift == 0 || timeBetween(a, finding) < 0):
		return overlapping
	case isOld:
		return beforeUpgrade
	case isNear && isOfResults(a):
		return shifted
	}
	return unrelated
}

// predatesUpgrade reports whether a finding is of an event that earlier rules have stored as the alert.
func predatesUpgrade(a, finding *state.Alert) bool {
	wasSeen := a.UpgradedAt != 0 && finding.Since <= a.UpgradedAt
	return wasSeen && timeBetween(a, finding) <= maxShift && isOfResults(a)
}

// topicOf returns the series of an alert on a loss, and otherwise the alert's key. Related alerts have one topic.
func topicOf(a *state.Alert) string {
	if isOfLoss(a) {
		return "loss of " + strings.Join(seriesInKey(a), "/")
	}
	return a.Key
}

func isOfLoss(a *state.Alert) bool { return a.Rule == api.RuleFailures || a.Rule == api.RuleVersion }

func isOfResults(a *state.Alert) bool { return isOfLoss(a) || a.Rule == api.RuleLimit }

// seriesInKey returns the task and the pattern of a key SUBJECT/RULE/TASK/PATTERN/REST.
func seriesInKey(a *state.Alert) []string {
	parts := strings.Split(strings.TrimPrefix(a.Key, a.Subject+"/"), "/")
	return lists.Head(parts[1:], 2)
}

// timeBetween returns the time between two periods. It is negative if they overlap.
func timeBetween(a, b *state.Alert) int64 {
	end := func(a *state.Alert) int64 { return cmp.Or(a.Until, math.MaxInt64/2) }
	return max(a.Since-end(b), b.Since-end(a))
}

func distance(a, b int64) int64 { return max(a-b, b-a) }
