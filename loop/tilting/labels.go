package tilting

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file protects the factors that determine a sample's labels from being tilted (reweighted by sample scores).
//
// Real examples mostly lack what a model is to find: most tiles have no defect. A tilt towards the real examples would
// therefore remove the defects from the samples, or make them small and faint. To prevent that, each property of the
// labels, such as the objects' size, is regressed on the factors. A grid is a factor, divided into cells (grid.go).
//
// The regression fits the ranks of a property, scaled to a variance of 1, so the variance of a factor's fitted effect
// is the share that the factor explains.

const (
	// A factor determines a property of the labels if it explains this share of the variance of its ranks, and this
	// many times the share that one coefficient explains by chance.
	minLabelShare     = 0.04
	minLabelChiSquare = 8
	// minEmpty is the share of samples without objects below which those count as accidents.
	minEmpty = 0.05
	// minCoverage is the share of an image that objects cover unless they are sparse.
	minCoverage = 0.08
	// A factor that explains minExposureShare of the background's brightness belongs to the whole image, and one that
	// explains minObjectShare of a property of the objects belongs to them.
	minExposureShare = 0.1
	minObjectShare   = 0.15
	// minSceneObjects is the mean number of objects above which images are scenes.
	minSceneObjects = 1.5
	// minClassShare is the share that the class factor explains of the class.
	minClassShare = 0.8
)

// labelEffect is a factor's effect on one property of the labels.
type labelEffect struct {
	property string
	// ranks holds the fitted rank of the property in each cell, and share the part of the variance that they explain.
	ranks []float64
	share float64
}

// labelEffects finds the factors that determine properties of the labels.
func labelEffects(
	s *space.Space, shared sharing, labels []evidence.LabelProperty, grids []*grid,
) map[*grid][]labelEffect {
	effects := map[*grid][]labelEffect{}
	for i := range labels {
		// Ignore the presence of objects if nearly all samples have some.
		if labels[i].Name == evidence.LabelPresence && mean(labels, evidence.LabelPresence, 1) > 1-minEmpty {
			continue
		}

		// Without strata, an effect has one row.
		r := regress(s, shared, &labels[i].SampleValues, rankWithinStrata, -1, grids, interactions{})
		if !r.significant() {
			continue
		}

		for _, g := range grids {
			ranks := r.effect(g)[0]
			share := variance(ranks, r.shares(g))

			// By chance, one coefficient explains 1/n of the variance of n samples.
			if share > max(minLabelShare, minLabelChiSquare/float64(len(r.ranks))) {
				effects[g] = append(effects[g], labelEffect{property: labels[i].Name, ranks: ranks, share: share})
			}
		}
	}

	// A factor that changes the background, such as exposure, affects the whole image. Its effect on the objects'
	// contrast is therefore no reason to protect it. The background itself is not a label, and is dropped too.
	for g, factorEffects := range effects {
		isExposure := slices.ContainsFunc(factorEffects, func(e labelEffect) bool {
			return e.property == evidence.LabelBackground && e.share > minExposureShare
		})
		if isExposure {
			factorEffects = slices.DeleteFunc(factorEffects, func(e labelEffect) bool {
				return e.property == evidence.LabelContrast
			})
		}
		effects[g] = slices.DeleteFunc(factorEffects, func(e labelEffect) bool {
			return e.property == evidence.LabelBackground
		})
	}
	return effects
}

// mean returns the mean of a property, or fallback if the labels lack the property.
func mean(labels []evidence.LabelProperty, property string, fallback float64) float64 {
	found := lists.Find(labels, func(p *evidence.LabelProperty) bool { return p.Name == property })
	if found == nil || len(found.Values) == 0 {
		return fallback
	}
	return lists.Sum(found.Values) / float64(len(found.Values))
}

// objectsAreSparse reports whether the objects are too rare or too small for whole images to say much about them.
func objectsAreSparse(labels []evidence.LabelProperty) bool {
	// The objects' size times their number estimates the share of an image that they cover.
	coverage := mean(labels, evidence.LabelSize, 1) * mean(labels, evidence.LabelNumber, 1)
	return coverage < minCoverage || mean(labels, evidence.LabelPresence, 1) <= 1-minEmpty
}

// followsObjects reports whether a factor determines the size or contrast of the objects, and labelled real objects
// show what those should be. It then needs no protection, unless it also determines which labels a sample has.
func (x *stepper) followsObjects(g *grid) bool {
	determines := func(properties ...string) bool {
		return slices.ContainsFunc(x.labels[g], func(e labelEffect) bool { return slices.Contains(properties, e.property) })
	}
	hasObjects := slices.ContainsFunc(x.Signals.Scores, func(s evidence.Scores) bool {
		return s.Source == evidence.LabelledObjects
	})
	changesLabels := determines(evidence.LabelClass, evidence.LabelPresence) || x.derivedLabel(g) != ""
	return hasObjects && determines(evidence.LabelSize, evidence.LabelContrast) && !changesLabels
}

// fixedBecause says why a factor keeps its shares whatever the scores, or returns "".
func (x *stepper) fixedBecause(g *grid) string {
	// A view is a set of scores that compare samples with real images in one aspect, such as colour. The real images
	// are of any class, so views would make a rare class resemble the common ones.
	hasViews := len(x.Signals.Views) > 0

	// x.by is the stratifying factor, so such a factor is present in only some classes.
	if hasViews && g.When != nil && g.When.Factor == x.by {
		return "it describes only some classes, and the real images have no labels"
	}

	for _, effect := range x.labels[g] {
		switch effect.property {
		case evidence.LabelClass:
			return "it determines the class"
		case evidence.LabelPresence:
			return "it determines whether a sample has a labelled object"
		}
		if hasViews && effect.share > minObjectShare && objectsAreSparse(x.Signals.Labels) {
			return sparseReason(effect.property)
		}

		// Many small objects would imitate the detail of a real background.
		isGeometry := effect.property == evidence.LabelSize || effect.property == evidence.LabelNumber
		hasScenes := mean(x.Signals.Labels, evidence.LabelNumber, 1) > minSceneObjects
		if hasViews && hasScenes && isGeometry && effect.share > minObjectShare {
			return sceneReason(effect.property)
		}
	}

	if name := x.derivedLabel(g); name != "" {
		return "it determines the derived label " + name
	}
	return ""
}

func sparseReason(property string) string {
	return "it determines the " + property + " of labelled objects, which real images may lack"
}

func sceneReason(property string) string {
	return "it determines the " + property + " of labelled objects, which a comparison of whole scenes cannot judge"
}

// ConcernsScenes reports whether the reason in a note FactorFixed implies that images have several objects.
func ConcernsScenes(reason string) bool {
	isOfScenes := reason == sceneReason(evidence.LabelSize) || reason == sceneReason(evidence.LabelNumber)
	return isOfScenes || reason == sparseReason(evidence.LabelNumber)
}

// derivedLabel returns the first derived label that depends on a factor, or "".
func (x *stepper) derivedLabel(g *grid) string {
	for _, derived := range x.Space.Derived {
		for _, rule := range derived.Rules {
			if slices.ContainsFunc(rule.When, func(set space.LevelSet) bool { return set.Factor == g.index }) {
				return derived.Name
			}
		}
	}
	return ""
}

// minimises reports whether the log odds push the property towards its minimum. It orders the untilted samples by the
// property, and tests whether the lowest fifth gets higher odds than both the middle fifth and the top fifth. A tilt
// towards an interior value, such as the real size of objects, does not minimise it.
func (e *labelEffect) minimises(g *grid, logOdds table) bool {
	cells := lists.Indices(g.cells())
	lists.SortBy(cells, func(i int) float64 { return e.ranks[i] })

	// between integrates the log odds of all strata between two quantiles of the property. logOdds has a row for each
	// stratum, and g.base has each cell's untilted share.
	between := func(from, to float64) (sum float64) {
		below := 0.0
		for _, cell := range cells {
			overlap := max(0, min(to, below+g.base[cell])-max(from, below))
			below += g.base[cell]
			sum += overlap * lists.SumOf(logOdds, func(row []float64) float64 { return row[cell] })
		}
		return sum
	}

	const tolerance = 1e-9 // one level may cover several fifths
	lowest := between(0, 0.2)
	return lowest > between(0.4, 0.6)-tolerance && lowest > between(0.8, 1)+tolerance
}
