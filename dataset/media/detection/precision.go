package detection

import "hone/internal/lists"

// recallPoints is the number of recalls, from 0 to 1, at which the precision is averaged.
const recallPoints = 101

// ranking has the marks of one class in all images, by descending score. The order of the images breaks a tie.
type ranking struct {
	marks []rankedMark
	// objects has the number of true objects in each image that has any.
	objects []objectCount
}

type rankedMark struct {
	image int
	score float64
	isHit bool
}

type objectCount struct{ image, count int }

// rank returns the ranking of each class that has objects.
func rank(images []Scored) map[string]*ranking {
	rankings := map[string]*ranking{}
	for i, image := range images {
		for class, count := range image.Objects {
			if rankings[class] == nil {
				rankings[class] = &ranking{}
			}
			rankings[class].objects = append(rankings[class].objects, objectCount{i, count})
		}
	}
	for i, image := range images {
		for _, mark := range image.Marks {
			if r := rankings[mark.Class]; r != nil {
				r.marks = append(r.marks, rankedMark{i, mark.Score, mark.IsHit})
			}
		}
	}

	for _, r := range rankings {
		lists.SortBy(r.marks, func(m rankedMark) float64 { return -m.score })
		for len(r.marks) > 0 && !r.marks[len(r.marks)-1].isHit { // these change no precision
			r.marks = r.marks[:len(r.marks)-1]
		}
	}
	return rankings
}

// averagePrecision returns the mean, over the recall points, of the best precision at that recall or above. Each image
// counts by its weight. hasObjects is false if no object has a weight.
func (r *ranking) averagePrecision(weights []float64) (_ float64, hasObjects bool) {
	objects := lists.SumOf(r.objects, func(o objectCount) float64 { return weights[o.image] * float64(o.count) })
	if objects == 0 {
		return 0, false
	}

	// best[i] is first the best precision among the hits whose recall reaches point i, but not the next one.
	var best [recallPoints]float64
	var hits, all float64
	point := 0
	for _, mark := range r.marks {
		weight := weights[mark.image]
		all += weight
		if !mark.isHit || weight == 0 {
			continue
		}
		hits += weight
		recall := hits / objects
		if recall > 1-1e-12 { // sums of weights round differently in another order
			recall = 1
		}
		for point+1 < recallPoints && recall >= float64(point+1)*(1.0/(recallPoints-1)) {
			point++
		}
		best[point] = max(best[point], hits/all)
	}

	var sum, envelope float64
	for ; point >= 0; point-- {
		if best[point] > envelope { // the built-in max is slower, because of NaN
			envelope = best[point]
		}
		sum += envelope
	}
	return sum / recallPoints, true
}

// meanPrecision returns the mean AP of the classes that have objects. hasObjects is false if none has any.
func meanPrecision(rankings []*ranking, weights []float64) (_ float64, hasObjects bool) {
	var sum, classes float64
	for _, r := range rankings {
		if precision, counts := r.averagePrecision(weights); counts {
			sum += precision
			classes++
		}
	}
	return sum / max(1, classes), classes > 0
}

func weightsOf(images []Scored) []float64 {
	return lists.Map(images, func(image Scored) float64 { return image.Weight })
}

// AveragePrecision returns the AP of each class that has objects.
func AveragePrecision(images []Scored) map[string]float64 {
	weights := weightsOf(images)
	precisions := map[string]float64{}
	for class, r := range rank(images) {
		precisions[class], _ = r.averagePrecision(weights)
	}
	return precisions
}
