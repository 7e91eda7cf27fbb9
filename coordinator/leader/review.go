package leader

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file has the leader's part in human review (C32). A slice is a region of the space, and a round boosts it by
// giving it training components of its own. A pin forces that, and a ban forbids it.
//
// When a slice is first boosted, its first samples are queued for reviewers. If the policy requires a sign-off, the
// next round waits for their verdicts, and bans the slice if too few were accepted.

// SignOffState is the status of a boosted slice's sign-off (C32).
type SignOffState string

// The states of a sign-off.
const (
	// SignOffNotRequired: the policy requires none, or the slice contains a pinned or protected one, which a ban would
	// contradict.
	SignOffNotRequired SignOffState = "not_required"
	SignOffWaiting     SignOffState = "waiting"
	SignOffPassed      SignOffState = "passed"
	SignOffFailed      SignOffState = "failed"
)

// NewSlice is a newly boosted slice: one in the first round that generated training samples for it, with its
// review. TiltedSamples also uses it without a Slice, as the review queue of a round.
type NewSlice struct {
	Slice loop.Slice
	Round int
	// Unreviewed are its queued indices without a verdict, as names of attempt 0.
	Unreviewed []loop.Name
	// Reviewed counts its queued indices with a verdict, and Accepted those whose first reviewed attempt was accepted.
	// A withdrawn sample's replacement does not count, or every slice would pass in the end.
	Reviewed, Accepted int
	SignOff            SignOffState
}

// NewSlices returns the slices that a campaign has boosted, in order of their first round. The result depends only on
// the state.
func NewSlices(s *state.State, campaign *state.Campaign) (all []NewSlice) {
	name := campaign.Campaign.Name
	required, exempt := signOffOf(s, campaign)
	size := cmp.Or(required.Samples, decide.DefaultSignOff().Samples) // samples are queued even without a sign-off
	verdicts := firstVerdicts(s.Reviews(name))
	seen := map[string]bool{}
	for _, round := range s.RoundsIn(name, campaign.SpaceVersion) {
		for _, components := range bySlice(&round.Decided.Round) {
			slice := NewSlice{Slice: components[0].Slice, Round: round.Decided.Round.Number}
			key := fmt.Sprint(slice.Slice)
			if seen[key] {
				continue
			}

			slice.fillQueue(s, name, components, size, verdicts)
			if slice.Reviewed+len(slice.Unreviewed) == 0 {
				continue // it has no samples, so a later round is its first
			}

			switch {
			case required.Samples == 0 || containsAny(slice.Slice, exempt):
				slice.SignOff = SignOffNotRequired
			case len(slice.Unreviewed) > 0:
				slice.SignOff = SignOffWaiting
			case float64(slice.Accepted) >= required.Accepted*float64(slice.Reviewed)-1e-9:
				// required.Accepted is a fraction, and 1e-9 absorbs the rounding of the product.
				slice.SignOff = SignOffPassed
			default:
				slice.SignOff = SignOffFailed
			}

			seen[key] = true
			all = append(all, slice)
		}
	}

	return all
}

// reviewedTilts is the number of tilted rounds whose samples are queued.
const reviewedTilts = 8

// TiltedSamples returns the unreviewed part of a stratified sample of each of a campaign's latest tilted rounds, as
// names of attempt 0. No round waits for their verdicts.
func TiltedSamples(s *state.State, campaign *state.Campaign) (all []loop.Name) {
	name := campaign.Campaign.Name
	verdicts := firstVerdicts(s.Reviews(name))
	tilted := slices.DeleteFunc(s.Rounds(name), func(r state.Round) bool { return !r.Decided.Round.Tilted() })
	for _, round := range tilted[max(0, len(tilted)-reviewedTilts):] {
		r := &round.Decided.Round
		var components []*space.Component
		for i := range r.Components {
			if c := &r.Components[i]; c.Domain == sample.Train && r.TiltOf(c) != nil {
				components = append(components, c)
			}
		}
		queue := NewSlice{Round: r.Number}
		queue.fillQueue(s, name, components, decide.DefaultSignOff().Samples, verdicts)
		all = append(all, queue.Unreviewed...)
	}

	return all
}

// maxAbandoned bounds how many abandoned indices are skipped in search of a slice's samples.
const maxAbandoned = 1 << 14

// fillQueue chooses up to size indices for review, and counts each as reviewed or lists it as unreviewed. It takes the
// first indices of the slice's components in turn. That is a stratified sample: there is a component per level of the
// factor named by quota_by, and every prefix of a component is balanced in each factor.
func (n *NewSlice) fillQueue(
	s *state.State, campaign string, components []*space.Component, size int, verdicts map[loop.Name]*state.Review,
) {
	skipped := 0
	for index := uint64(0); len(components) > 0; index++ {
		components = slices.DeleteFunc(components, func(c *space.Component) bool { return index >= c.Quota })
		for _, c := range components {
			if n.Reviewed+len(n.Unreviewed) == size || skipped == maxAbandoned {
				return
			}

			name := loop.Name{Domain: sample.Train, Round: n.Round, Component: c.Number, Index: index}
			review := verdicts[name]
			switch {
			case review != nil:
				n.Reviewed++
				if review.Verdict == loop.ReviewAccept {
					n.Accepted++
				}
			case s.Classify(campaign, name) == state.JudgedClosed: // the index has no sample to review
				skipped++
			default:
				n.Unreviewed = append(n.Unreviewed, name)
			}
		}
	}
}

// firstVerdicts maps each index, as a name of attempt 0, to the verdict on its earliest committed attempt that has one.
func firstVerdicts(reviews []state.Review) map[loop.Name]*state.Review {
	first := map[loop.Name]*state.Review{}
	for name, review := range state.LatestReviews(reviews) {
		firstAttempt := name
		firstAttempt.Attempt = 0
		before := first[firstAttempt]
		wasCommitted := review.Sample.RejectedBy == "" // reviewers also see samples that a gate rejected
		if wasCommitted && (before == nil || name.Attempt < before.Sample.Name.Attempt) {
			first[firstAttempt] = review
		}
	}
	return first
}

// bySlice groups a round's training components that have a slice.
func bySlice(r *loop.Round) (groups [][]*space.Component) {
	groupOf := map[string]int{}
	for i := range r.Components {
		c := &r.Components[i]
		if c.Domain != sample.Train || len(c.Slice) == 0 {
			continue
		}
		key := fmt.Sprint(c.Slice)
		if _, ok := groupOf[key]; !ok {
			groupOf[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[groupOf[key]] = append(groups[groupOf[key]], c)
	}
	return groups
}

// signOffOf returns the sign-off that a campaign's policy requires, and the pinned and protected slices.
func signOffOf(s *state.State, campaign *state.Campaign) (required decide.SignOff, exempt []loop.Slice) {
	if campaign.PolicyVersion == 0 {
		return required, nil
	}

	// A campaign has a stable policy, and may try a canary policy on a share of its samples. The pins of both are
	// exempt, but the requirement is that of the stable one.
	arms := ArmsOf(s, campaign)
	space := s.CampaignSpace(campaign)
	for _, p := range space.Space.Protected {
		exempt = append(exempt, p.Slice)
	}

	today := Day(time.UnixMicro(s.Time()))
	for _, policy := range []*decide.Policy{arms.Stable, arms.Canary} {
		if policy != nil {
			exempt = append(exempt, activeSlices(space.Space, policy.Pins, today)...)
		}
	}
	return arms.Stable.SignOff, exempt
}

// activeSlices resolves the pins or bans that have not expired. It skips invalid ones, which the decision reports.
func activeSlices(space *loop.Space, overrides []space.Override, day int) (all []loop.Slice) {
	for _, o := range overrides {
		if slice, err := o.Resolve(space, ""); err == nil && !o.Expired(day) {
			all = append(all, slice)
		}
	}
	return all
}

// containsAny reports whether one of the others lies within slice.
func containsAny(slice loop.Slice, others []loop.Slice) bool {
	return slices.ContainsFunc(others, func(other loop.Slice) bool { return other.Within(slice) })
}

// signOffs is NewSlices if the campaign's policy requires sign-off, and otherwise nil.
func signOffs(s *state.State, campaign *state.Campaign) []NewSlice {
	if campaign.PolicyVersion == 0 || ArmsOf(s, campaign).Stable.SignOff.Samples == 0 {
		return nil
	}
	return NewSlices(s, campaign)
}

// AwaitedSignOff describes the reviews that the campaign's next round waits for, or returns "" if there are none.
func AwaitedSignOff(s *state.State, campaign *state.Campaign) string {
	waiting := 0
	samples := 0
	for _, slice := range signOffs(s, campaign) {
		if slice.SignOff == SignOffWaiting {
			waiting++
			samples += len(slice.Unreviewed)
		}
	}

	if waiting == 0 {
		return ""
	}
	return fmt.Sprintf("sign-off (slices: %d, samples to review: %d): hone review %s --queue slice",
		waiting, samples, campaign.Campaign.Name)
}

// failedSignOff begins the reason of the ban of a slice that failed its sign-off.
const failedSignOff = "failed sign-off"

// IsSignOffBan reports whether a ban is the result of a failed sign-off, rather than a user's.
func IsSignOffBan(ban space.Override) bool {
	return ban.Author == state.SystemAuthor && strings.HasPrefix(ban.Reason, failedSignOff)
}

// Override sets the round's own pins and bans: a user's, and a ban for each slice that failed its sign-off and that
// contains none of the pins. The round's budget records them, so a replay needs no verdicts (I4).
func (d *Decision) Override(pins, bans []space.Override) {
	d.Budget.Pins = pins
	// Sign-off bans come from an earlier proposal, and are derived anew below.
	d.Budget.Bans = lists.Filter(bans, func(ban space.Override) bool { return !IsSignOffBan(ban) })

	banned := activeSlices(d.Space, d.Budget.Bans, d.Budget.Day)
	exempt := activeSlices(d.Space, pins, d.Budget.Day)
	d.Budget.Bans = append(d.Budget.Bans, bansAfter(d.signOffs, d.Space, banned, exempt)...)
}

// SignOffBans returns the bans that a campaign's next round gets because of failed sign-offs, unless a user amends it.
func SignOffBans(s *state.State, campaign *state.Campaign) []space.Override {
	return bansAfter(signOffs(s, campaign), s.CampaignSpace(campaign).Space, nil /* banned */, nil /* pinned */)
}

// bansAfter returns a ban for each slice that has failed its sign-off, is not banned yet, and contains no pinned slice.
func bansAfter(signOffs []NewSlice, in *loop.Space, banned, pinned []loop.Slice) (bans []space.Override) {
	for _, n := range signOffs {
		containsPin := containsAny(n.Slice, pinned)
		alreadyBanned := slices.ContainsFunc(banned, n.Slice.Within)
		if n.SignOff != SignOffFailed || containsPin || alreadyBanned {
			continue
		}
		banned = append(banned, n.Slice)
		bans = append(bans, space.Override{
			Slice:  in.Names(n.Slice),
			Author: state.SystemAuthor,
			Reason: fmt.Sprintf("%s: %d of %d samples of round %d accepted",
				failedSignOff, n.Accepted, n.Reviewed, n.Round),
		})
	}
	return bans
}
