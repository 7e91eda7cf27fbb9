package leader

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/coordinator/state"
	"hone/dataset/media/annotation"
	"hone/dataset/media/mediafile"
	"hone/internal/invalid"
	"hone/loop"
)

// This file checks whether the connected workers fit a campaign, going by what they declared when they joined. A
// campaign's Settings apply to all its samples, and SettingsFor holds its rules for varying them. A member is one of a
// sample's files, and a generator's outputs are the members that it makes.

// Incompatibility explains why, going by the connected workers' declarations, a campaign's generator cannot serve it:
// no worker supports its settings, no GPU has enough memory, or a gate would reject every sample. It returns nil if no
// such problem is known.
func (l *Leader) Incompatibility(spec *loop.Campaign) *loop.Error {
	return cmp.Or(
		l.checkSettings(spec),
		l.checkMemory(spec.Generator, (*session).totalMemory),
		l.checkOutputs(spec.Generator, spec.Gates))
}

// checkSettings returns an error if no worker with the campaign's generator supports its settings. The error is that
// of the worker with the most settings, regardless of map order.
func (l *Leader) checkSettings(spec *loop.Campaign) (mismatch *loop.Error) {
	if len(spec.Settings)+len(spec.SettingsFor) == 0 {
		return nil
	}

	mostSettings := 0
	for _, s := range l.sessions {
		if !hasGenerator(&s.worker, spec.Generator) {
			continue
		}

		choices := s.worker.Settings[spec.Generator]
		err := cmp.Or(choices.Allow(spec.Generator, spec.Settings), spec.SettingsFor.AllowedBy(choices, spec.Generator))
		if err == nil {
			return nil
		}

		// Keep the error of the worker with the most settings. Ties go to the greater text, to be deterministic.
		settingCount := len(choices)
		winsTie := mismatch != nil && settingCount == mostSettings && err.Error() > mismatch.Error()
		if mismatch == nil || settingCount > mostSettings || winsTie {
			mismatch = err
			mostSettings = settingCount
		}
	}

	return mismatch
}

// recheckCampaigns rechecks the campaigns that depend on a worker's settings or memory, after the worker has joined or
// left or its free GPU memory has changed.
func (l *Leader) recheckCampaigns(s *state.State, w *loop.Worker) {
	for name, info := range l.campaignInfos {
		hasRequirements := len(info.campaign.Settings)+len(info.campaign.SettingsFor) > 0 ||
			w.Needs[info.campaign.Generator].Memory > 0
		if hasRequirements && len(info.open) > 0 && hasGenerator(w, info.campaign.Generator) {
			l.updateLeasing(s, name)
		}
	}
}

// checkOutputs returns an error if a gate would reject all of a generator's output. A generator that declares no
// outputs is assumed to produce the required ones.
func (l *Leader) checkOutputs(generator string, gates []string) *loop.Error {
	declared := l.sessionsByOutputs[generator]

	// declared counts the workers by their list of output files, joined by spaces; "" is for workers that declare none.
	if len(declared) == 0 || declared[""] > 0 {
		return nil
	}

	for i, gate := range gates {
		for _, member := range l.options.Members[gate] {
			matchesMember := func(name string) bool {
				if member == anyImage && mediafile.NeedsImage(gate) {
					return isReadAsImage(name, gates)
				}
				ok, _ := path.Match(member, name)
				return ok
			}

			// One worker that makes the member is enough. Otherwise the message quotes the greatest list of outputs, so
			// that it does not depend on map order.
			lacking := "" // a list of outputs without the member; empty if some worker makes it
			for outputs := range declared {
				if slices.ContainsFunc(strings.Fields(outputs), matchesMember) {
					lacking = ""
					break
				}
				lacking = max(lacking, outputs)
			}

			if m, ok := mediafile.StandIn(mediafile.Named(strings.Fields(lacking))); ok && member == anyImage {
				return invalid.Errorf(invalid.Index("gates", i),
					"gate %q needs the member %s of every sample, and cannot read the %s of generator %q",
					gate, member, m.Ext, generator).
					WithRemedy("add the gate %s, which gives the other gates a preview", mediafile.Gate)
			}
			if lacking != "" {
				return invalid.Errorf(invalid.Index("gates", i),
					"gate %q needs the member %s of every sample, and generator %q makes %s", gate, member, generator,
					strings.ReplaceAll(lacking, " ", ", ")).
					WithRemedy("have the generator make %s and name it in its outputs, or leave %q out of the gates",
						member, gate)
			}
		}
	}

	return nil
}

// anyImage is the member by which a gate asks for an image of any format.
const anyImage = "image.*"

// isReadAsImage reports whether a campaign's built-in gates take a file for a sample's image.
func isReadAsImage(name string, gates []string) bool {
	file := []loop.Member{{Ext: name}}
	_, isImage := annotation.MainImage(file)
	return isImage || (slices.Contains(gates, mediafile.Gate) && mediafile.Shown(file) != nil)
}

// checkFit is Incompatibility for an existing campaign and the currently free memory. An error suspends leasing.
func (l *Leader) checkFit(s *state.State, name string) *loop.Error {
	spec, ok := s.CampaignSpec(name)
	if !ok {
		return nil
	}

	err := cmp.Or(l.checkFreeMemory(spec.Generator), l.Incompatibility(spec))

	// Remember the reason, and log it when it changes.
	text := ""
	if err != nil {
		text = err.Error()
	}

	if text != l.unfitReasons[name] {
		l.unfitReasons[name] = text
		if text != "" {
			l.logLine("leasing suspended: the generator cannot serve the campaign", "campaign", name, "why", text)
		} else {
			delete(l.unfitReasons, name)
		}
	}
	return err
}

// countOutputs counts the declared outputs of a worker that has joined (1) or left (-1), and rechecks the affected
// campaigns.
func (l *Leader) countOutputs(s *state.State, w *loop.Worker, delta int) {
	for _, g := range w.Generators {
		outputs := strings.Join(w.Outputs[g.Name], " ")
		counts := l.sessionsByOutputs[g.Name]
		if counts == nil {
			counts = make(map[string]int)
			l.sessionsByOutputs[g.Name] = counts
		}
		before := counts[outputs]
		counts[outputs] += delta
		if counts[outputs] == 0 {
			delete(counts, outputs)
		}
		// Recheck only if this list of outputs has just appeared or disappeared.
		if before > 0 && counts[outputs] > 0 {
			continue
		}
		for name, info := range l.campaignInfos {
			if info.campaign.Generator == g.Name && len(info.open) > 0 {
				l.updateLeasing(s, name)
			}
		}
	}
}

// Halted records that the state machine has paused campaigns because none of their samples pass the gates.
func (l *Leader) Halted(s *state.State, campaigns []state.Halted) {
	for _, h := range campaigns {
		l.updateLeasing(s, h.Campaign)
		l.ClearSuspects(h.Campaign) // it is not a worker's fault
		// The reason may quote a sample, and no erasure reaches the log (C35).
		l.logLine("campaign paused: no sample passes its gates", "campaign", h.Campaign, "why",
			"see hone campaign show "+h.Campaign, "remedy",
			fmt.Sprintf("fix the generator and restart its workers, or change the gates (hone campaign gates %s --gates NAME,...); then run hone campaign resume %[1]s, which resets the attempts of all samples",
				h.Campaign))
	}
}
